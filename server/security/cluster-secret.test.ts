import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import {
  type ClusterSecret,
  clusterSecretOf,
  freshNonce,
  type ProofPurpose,
  proveAsAcceptor,
  proveAsConnector,
  secretRefusedText,
} from './cluster-secret.js';

const right = clusterSecretOf('the secret of the cluster', 'a test');
const wrong = clusterSecretOf('the secret of somebody else', 'a test');
const magic = Buffer.from('rkv-link\x01', 'latin1');
const [connector, acceptor]: ProofPurpose[] = ['rkv link 1, connector', 'rkv link 1, acceptor'];

const endings: (() => unknown)[] = [];
afterEach(() => {
  for (const end of endings.splice(0)) end();
});

/** Returns both ends of a loopback connection: the initiator and the acceptor. */
async function pair(): Promise<[Socket, Socket]> {
  const server = createServer();
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const one = connect({ host: '127.0.0.1', port: (server.address() as AddressInfo).port });
  const [other] = (await once(server, 'connection')) as [Socket];
  for (const socket of [one, other]) socket.on('error', () => {});
  endings.push(
    () => one.destroy(),
    () => other.destroy(),
    () => server.close(),
  );
  return [one, other];
}

type Prove = typeof proveAsConnector;
async function proving(
  prove: Prove,
  socket: Socket,
  secret: ClusterSecret,
  timeoutMs?: number,
): Promise<string | undefined> {
  let take = (_: Buffer) => {};
  const problem = new Promise<string | undefined>((done) => {
    take = prove(socket, { secret, done, ...(timeoutMs && { timeoutMs }) });
  });
  socket.on('data', take);
  return await problem.finally(() => socket.off('data', take));
}

/** Reads the given number of bytes. */
async function read(socket: Socket, bytes: number): Promise<Buffer> {
  let taken = Buffer.alloc(0);
  while (taken.length < bytes) taken = Buffer.concat([taken, (await once(socket, 'data'))[0] as Buffer]);
  return taken;
}

describe('a node with a second secret during rotation', () => {
  const both = right.with(wrong);

  it('links with nodes that have either secret, whichever side connects', async () => {
    for (const secret of [right, wrong]) {
      const [one, other] = await pair();
      expect(
        await Promise.all([proving(proveAsConnector, one, secret), proving(proveAsAcceptor, other, both)]),
      ).toEqual([undefined, undefined]);
    }
    const [one, other] = await pair();
    expect(
      await Promise.all([proving(proveAsConnector, one, both), proving(proveAsAcceptor, other, right)]),
    ).toEqual([undefined, undefined]);
  });

  it('rejects every other secret', async () => {
    const [one, other] = await pair();
    const stranger = clusterSecretOf('the secret of a stranger', 'a test');
    expect(
      await Promise.all([proving(proveAsConnector, one, stranger), proving(proveAsAcceptor, other, both)]),
    ).toEqual([secretRefusedText, 'it uses a different cluster secret']);
  });
});

describe('two nodes with the same secret', () => {
  it('authenticate each other and leave later bytes unread', async () => {
    const [one, other] = await pair();
    expect(
      await Promise.all([proving(proveAsConnector, one, right), proving(proveAsAcceptor, other, right)]),
    ).toEqual([undefined, undefined]);
    one.write('a frame');
    expect((await read(other, 7)).toString()).toBe('a frame');
  });

  it('authenticate however slowly the bytes arrive', async () => {
    const [one, other] = await pair();
    const accepted = proving(proveAsAcceptor, other, right);
    const own = freshNonce();
    const dribble = async (bytes: Buffer) => {
      for (const byte of bytes) {
        one.write(Buffer.from([byte]));
        await new Promise((resolve) => setImmediate(resolve));
      }
    };
    const answer = read(one, 41);
    await dribble(Buffer.concat([magic, own]));
    const theirs = (await answer).subarray(magic.length);
    await dribble(right.proof(connector!, own, theirs));
    expect(await accepted).toBeUndefined();
  });
});

describe('a node with a different secret', () => {
  it('gets an error, as does its peer', async () => {
    const [one, other] = await pair();
    const [ofConnector, ofAcceptor] = await Promise.all([
      proving(proveAsConnector, one, wrong),
      proving(proveAsAcceptor, other, right),
    ]);
    expect(ofConnector).toBe('it rejected this node because the cluster secrets differ');
    expect(ofAcceptor).toBe('it uses a different cluster secret');
  });

  it('is detected even if it accepts any proof', async () => {
    const [one, other] = await pair();
    const connected = proving(proveAsConnector, one, right);
    await read(other, 41);
    other.write(Buffer.concat([magic, freshNonce()]));
    await read(other, 32);
    other.write(Buffer.concat([Buffer.from([1]), freshNonce()]));
    expect(await connected).toBe('it uses a different cluster secret');
  });
});

describe('an eavesdropper', () => {
  it('cannot replay an earlier proof', async () => {
    const [first, firstEnd] = await pair();
    const accepted = proving(proveAsAcceptor, firstEnd, right);
    const own = freshNonce();
    first.write(Buffer.concat([magic, own]));
    const theirs = (await read(first, 41)).subarray(magic.length);
    const overheard = right.proof(connector!, own, theirs);
    first.write(overheard);
    expect(await accepted).toBeUndefined();
    const [second, secondEnd] = await pair();
    const again = proving(proveAsAcceptor, secondEnd, right);
    second.write(Buffer.concat([magic, own]));
    await read(second, 41);
    const answer = read(second, 1);
    second.write(overheard);
    expect(await again).toBe('it uses a different cluster secret');
    // Rejected, with nothing derived from the secret in the reply.
    expect(await answer).toEqual(Buffer.from([0]));
  });

  it('cannot authenticate by reflecting what it received', async () => {
    const [one, other] = await pair();
    const connected = proving(proveAsConnector, one, right);
    const hello = await read(other, 41);
    other.write(hello);
    const proof = await read(other, 32);
    other.write(Buffer.concat([Buffer.from([1]), proof]));
    expect(await connected).toBe('it uses a different cluster secret');
    expect(right.proof(connector!, hello, hello)).not.toEqual(right.proof(acceptor!, hello, hello));
  });
});

describe('an invalid proof', () => {
  const hello = Buffer.concat([magic, freshNonce()]);
  it.each([
    ['a frame of a node without a secret', Buffer.from('0000001c00000000ff', 'hex')],
    ['a web browser', Buffer.from('GET / HTTP/1.1\r\n\r\n')],
    ['more than was asked', Buffer.concat([hello, Buffer.alloc(1)])],
    ['a megabyte', Buffer.alloc(1 << 20, 7)],
  ])('is rejected: %s', async (_, bytes) => {
    const [one, other] = await pair();
    const accepted = proving(proveAsAcceptor, other, right);
    one.write(bytes);
    expect(await accepted).toContain('it did not authenticate');
    one.destroy();
  });

  it('is rejected on timeout or when the connection closes', async () => {
    const [one, other] = await pair();
    one.write(hello.subarray(0, 20));
    expect(await proving(proveAsAcceptor, other, right, 30)).toContain('it did not authenticate');
    const [third, fourth] = await pair();
    const connected = proving(proveAsConnector, third, right);
    fourth.destroy();
    expect(await connected).toContain('it closed the connection without authenticating');
    expect(one.destroyed).toBe(false);
  });
});

describe('a cluster secret', () => {
  it('has a minimum length and ignores surrounding whitespace', () => {
    expect(() => clusterSecretOf(' short \n', 'FILE')).toThrow(
      'The cluster secret in FILE must be 16 to 4096 bytes long, got 5',
    );
    const [one, other] = ['sixteen bytes !!', ' sixteen bytes !!\n'].map((text) =>
      clusterSecretOf(text, 'FILE'),
    );
    expect(one!.proof(connector!)).toEqual(other!.proof(connector!));
  });

  it('gives different proofs for different parts, even if only their boundaries differ', () => {
    const [a, b] = [Buffer.from('ab'), Buffer.from('c')];
    expect(right.proof(connector!, a, b)).not.toEqual(
      right.proof(connector!, Buffer.from('a'), Buffer.from('bc')),
    );
    expect(right.isProof(right.proof(connector!, a, b).subarray(1), connector!, a, b)).toBe(false);
  });
});
