/**
 * The cluster secret, and the handshake by which two nodes prove to each other that they know it. The secret itself is
 * never sent. A proof is an HMAC-SHA-256 over the purpose of the proof and a random nonce from each side: one that was
 * overheard is worthless later, and none can be sent back to the node that made it.
 *
 * The handshake is the first exchange on a link. Nothing else is read or sent before it has succeeded:
 *
 *   connector                                acceptor
 *   "rkv-link" 1, nonce (32)        ->
 *                                   <-       "rkv-link" 1, nonce (32)
 *   proof (32)                      ->
 *                                   <-       1, proof (32), or 0: refused
 *
 * The connector proves first, so that a stranger who connects receives nothing that depends on the secret. Other bytes,
 * or too few within the timeout, end the handshake.
 */
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { decodeSecret } from '../../platform/decode-text.js';
import { definiteError } from '../server-error.js';

/** Shorter ones could be guessed from an overheard proof. */
const secretBytesMin = 16;
const secretBytesMax = 4096;
const nonceBytes = 32;
const proofBytes = 32;

/** Each side of a link has its own, and so has the reply to a joining node, so that no proof serves another purpose. */
export type ProofPurpose = 'rkv link 1, connector' | 'rkv link 1, acceptor' | 'rkv join offer 1';

export class ClusterSecret {
  /** Other nodes may have this one, while the secret of a cluster is being changed. */
  readonly other: ClusterSecret | undefined;
  readonly #key: Buffer;

  constructor(secret: Buffer, other?: ClusterSecret) {
    this.#key = secret;
    this.other = other;
  }

  /** The same secret, with another one that other nodes may have. */
  with(other: ClusterSecret | undefined): ClusterSecret {
    return new ClusterSecret(this.#key, other);
  }

  /** Each part is preceded by its length, so that different lists of parts have different proofs. */
  proof(purpose: ProofPurpose, ...parts: readonly Buffer[]): Buffer {
    const hmac = createHmac('sha256', this.#key);
    for (const part of [Buffer.from(purpose), ...parts]) {
      const length = Buffer.alloc(4);
      length.writeUInt32BE(part.length);
      hmac.update(length).update(part);
    }
    return hmac.digest();
  }

  /** Whether a node with this secret, or with the other one, has made the proof. */
  isProof(proof: Buffer, purpose: ProofPurpose, ...parts: readonly Buffer[]): boolean {
    return this.provenBy(proof, purpose, ...parts) !== undefined;
  }

  /** The secret with which a proof was made: this or the other one. Takes the same time for every wrong proof. */
  provenBy(proof: Buffer, purpose: ProofPurpose, ...parts: readonly Buffer[]): ClusterSecret | undefined {
    const isOwn = proof.length === proofBytes && timingSafeEqual(proof, this.proof(purpose, ...parts));
    const byOther = this.other?.provenBy(proof, purpose, ...parts);
    return isOwn ? this : byOther;
  }
}

export function freshNonce(): Buffer {
  return randomBytes(nonceBytes);
}

/** For a cluster whose nodes all have the same launcher. */
export function freshSecretText(): string {
  return randomBytes(32).toString('base64');
}

/** Throws a ServerError on a secret that is too short or too long; blanks and line ends around it do not count. */
export function clusterSecretOf(text: string, origin: string): ClusterSecret {
  const secret = Buffer.from(text.trim());
  if (secret.length >= secretBytesMin && secret.length <= secretBytesMax) return new ClusterSecret(secret);
  throw definiteError(
    'bad-secret',
    `The cluster secret in ${origin} has ${secret.length} bytes, and must have ${secretBytesMin} to ${secretBytesMax}: create one with openssl rand -base64 32.`,
  );
}

/**
 * The secret of a file, or of RKV_CLUSTER_SECRET; undefined if there is neither. `otherFile` has a second one that other
 * nodes may have, while the secret is being changed.
 */
export async function readClusterSecret(
  file: string | undefined,
  otherFile?: string,
): Promise<ClusterSecret | undefined> {
  const secret = await readOneSecret(file);
  if (otherFile === undefined) return secret;
  if (secret === undefined)
    throw definiteError(
      'bad-secret',
      `The file ${otherFile} has a second cluster secret, and there is no first one: name it with --cluster-secret-file.`,
    );
  return secret.with(await readOneSecret(otherFile));
}

async function readOneSecret(file: string | undefined): Promise<ClusterSecret | undefined> {
  if (file !== undefined) {
    const bytes = await readFile(file).catch((error: Error) => {
      throw definiteError('bad-secret', `The cluster secret file ${file} cannot be read: ${error.message}.`);
    });
    return clusterSecretOf(secretText(bytes, file), file);
  }
  const { RKV_CLUSTER_SECRET: text } = process.env;
  return text === undefined || text === '' ? undefined : clusterSecretOf(text, 'RKV_CLUSTER_SECRET');
}

function secretText(bytes: Buffer, file: string): string {
  try {
    return decodeSecret(bytes);
  } catch (error) {
    throw definiteError('bad-secret', `The cluster secret file ${file} ${(error as Error).message}.`, error);
  }
}

const magic = Buffer.from('rkv-link\x01', 'latin1');
const helloBytes = magic.length + nonceBytes;
const [accepted, refused] = [1, 0];
/** For the whole handshake. */
export const handshakeTimeoutMs = 5000;

interface HandshakeOptions {
  readonly secret: ClusterSecret;
  readonly timeoutMs?: number;
  /** Called once: with undefined after both proofs, or with the reason of the failure. The caller closes the socket. */
  done(failure: string | undefined): void;
}

/** Takes bytes that are valid within the call. */
type TakeBytes = (bytes: Buffer) => void;

/** Whether these are the first bytes of a node with a cluster secret. */
export function beginsHandshake(bytes: Buffer): boolean {
  return bytes.length >= magic.length && bytes.subarray(0, magic.length).equals(magic);
}

/** Returns a function for the received bytes, to be called until `done` is. */
export function proveAsConnector(socket: Socket, { secret, timeoutMs, done }: HandshakeOptions): TakeBytes {
  const own = freshNonce();
  let theirs: Buffer | undefined;
  socket.write(Buffer.concat([magic, own]));
  return exchange(socket, { timeoutMs, silence: noReplyText, end: endedText, done }, (bytes) => {
    if (theirs === undefined) {
      if (!isBeginning(bytes)) return notOurs;
      if (bytes.length < helloBytes) return more;
      if (bytes.length > helloBytes) return notOurs;
      theirs = Buffer.from(bytes.subarray(magic.length));
      socket.write(secret.proof('rkv link 1, connector', own, theirs));
      return taken;
    }
    if (bytes[0] === refused) return secretRefusedText;
    if (bytes[0] !== accepted || bytes.length > 1 + proofBytes) return notOurs;
    if (bytes.length < 1 + proofBytes) return more;
    const isProven = secret.isProof(bytes.subarray(1), 'rkv link 1, acceptor', own, theirs);
    return isProven ? proven : wrongProofText;
  });
}

/** The other side of `proveAsConnector`. */
export function proveAsAcceptor(socket: Socket, { secret, timeoutMs, done }: HandshakeOptions): TakeBytes {
  const own = freshNonce();
  let theirs: Buffer | undefined;
  return exchange(socket, { timeoutMs, silence: noProofText, end: noProofText, done }, (bytes) => {
    if (theirs === undefined) {
      if (!isBeginning(bytes)) return noProofText;
      if (bytes.length < helloBytes) return more;
      if (bytes.length > helloBytes) return noProofText;
      theirs = Buffer.from(bytes.subarray(magic.length));
      socket.write(Buffer.concat([magic, own]));
      return taken;
    }
    if (bytes.length < proofBytes) return more;
    if (bytes.length > proofBytes) return noProofText;
    const theirSecret = secret.provenBy(bytes, 'rkv link 1, connector', theirs, own);
    if (theirSecret === undefined) {
      socket.write(Buffer.from([refused]));
      return wrongProofText;
    }
    socket.write(
      Buffer.concat([Buffer.from([accepted]), theirSecret.proof('rkv link 1, acceptor', theirs, own)]),
    );
    return proven;
  });
}

/** Results of a step: it needs more bytes, or has used these, or the other side has proven itself. Any other text is an error. */
const [more, taken, proven] = ['more', 'taken', 'proven'];

/** Collects bytes until `step` accepts or refuses them; never more than the longest step needs. */
function exchange(
  socket: Socket,
  options: {
    timeoutMs: number | undefined;
    /** The failure after the timeout. */
    silence: string;
    /** The failure if the connection ends. */
    end: string;
    done(failure: string | undefined): void;
  },
  step: (bytes: Buffer) => string,
): TakeBytes {
  let bytes: Buffer = Buffer.alloc(0);
  let isOver = false;
  const finish = (failure: string | undefined) => {
    isOver = true;
    clearTimeout(timer);
    socket.off('close', onClose);
    options.done(failure);
  };
  const onClose = () => finish(options.end);
  const timer = setTimeout(() => finish(options.silence), options.timeoutMs ?? handshakeTimeoutMs);
  socket.once('close', onClose);
  return (chunk) => {
    if (isOver) return;
    bytes = Buffer.concat([bytes, chunk.subarray(0, helloBytes + 1)]);
    const result = step(bytes);
    if (result === taken) bytes = Buffer.alloc(0);
    else if (result === proven) finish(undefined);
    else if (result !== more) finish(result);
  };
}

function isBeginning(bytes: Buffer): boolean {
  const length = Math.min(bytes.length, magic.length);
  return bytes.subarray(0, length).equals(magic.subarray(0, length));
}

const wrongProofText = 'it has another cluster secret';
/** The failure of a connector whose secret the other side does not know. */
export const secretRefusedText = 'it refuses this node: their cluster secrets differ';
const noProofText = 'it sent no proof of the cluster secret: it has none, or is not a node';
const noReplyText = 'it sent no proof of the cluster secret in time';
const endedText = 'it closed the connection without a proof of the cluster secret: perhaps it has none';
const notOurs = 'it does not use the protocol of nodes with a cluster secret';
