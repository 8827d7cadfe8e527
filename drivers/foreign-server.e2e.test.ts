// When a server is not the expected store, or is unhealthy, a driver must say so and must never hang.
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { describe, expect, test } from 'vitest';
import type { Driver } from '../bench/config/driver.js';
import { openDriver } from './conformance.js';
import { dynamodbDriver } from './dynamodb/dynamodb.js';
import { etcdDriver } from './etcd/etcd.js';
import { httpDriver } from './http/http.js';
import { memcachedDriver } from './memcached/memcached.js';
import { natsDriver } from './nats/nats.js';
import { redisDriver } from './redis/redis.js';
import { mysqlDriver } from './sql/mysql.js';
import { postgresDriver } from './sql/postgres.js';

/** Serves each connection with `serve` while `use` runs. */
async function withServer(
  serve: (socket: Socket) => void,
  use: (endpoints: { host: string; port: number }[]) => Promise<void>,
): Promise<void> {
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on('error', () => {});
    serve(socket);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  try {
    await use([{ host: '127.0.0.1', port: (server.address() as AddressInfo).port }]);
  } finally {
    for (const socket of sockets) socket.destroy();
    server.close();
  }
}

/** Writes the reply repeatedly, as fast as the client reads it. */
function flood(socket: Socket, reply: string): void {
  const many = Buffer.from(reply.repeat(2000));
  const more = (): void => {
    while (!socket.destroyed && socket.write(many));
    if (!socket.destroyed) socket.once('drain', () => setImmediate(more));
  };
  more();
}

test('redis reports a server that sends unsolicited replies', async () => {
  await withServer(
    (socket) => flood(socket, '+OK\r\n'),
    (endpoints) => expect(openDriver(redisDriver, endpoints)).rejects.toThrow(/sent an unsolicited reply/),
  );
});

test('redis fails an operation when unsolicited replies start during the load', async () => {
  let isFlooding = false;
  await withServer(
    (socket) =>
      socket.on('data', (data) => {
        if (isFlooding) flood(socket, '+OK\r\n');
        else socket.write('+OK\r\n'.repeat(data.toString('latin1').split('*').length - 1));
      }),
    async (endpoints) => {
      const { run, close } = await openDriver(redisDriver as Driver, endpoints);
      expect(await run('put', 1)).toMatchObject({ kind: 'ok' });
      isFlooding = true;
      const outcomes = [await run('put', 2), await run('put', 3)];
      expect(outcomes).toContainEqual(
        expect.objectContaining({ kind: 'failed', message: expect.stringContaining('unsolicited') }),
      );
      await close();
    },
  );
});

test('redis reports a server that speaks another protocol', async () => {
  await withServer(
    (socket) => socket.on('data', () => socket.write('HTTP/1.1 400 Bad Request\r\n\r\n')),
    (endpoints) =>
      expect(openDriver(redisDriver, endpoints)).rejects.toThrow(/does not respond like a Redis server/),
  );
});

test.each([
  ['MySQL', mysqlDriver],
  ['PostgreSQL', postgresDriver],
] as const)('the driver for %s reports a server of the wrong type', async (product, driver) => {
  for (const answer of ['HTTP/1.1 400 Bad Request\r\n\r\n', 'SSH-2.0-OpenSSH_9.2\r\n', ''])
    await withServer(
      (socket) => socket.end(answer),
      ([endpoint]) =>
        expect(openDriver(driver, [endpoint!])).rejects.toThrow(
          `127.0.0.1:${endpoint!.port} does not respond like ${product}`,
        ),
    );
});

test('every driver reports a silent server, without advising to start it', async () => {
  const drivers = [redisDriver, memcachedDriver, httpDriver, etcdDriver, natsDriver, dynamodbDriver];
  await withServer(
    (socket) => socket.resume(),
    async (endpoints) => {
      const refusalOf = (driver: Driver, settings = {}): Promise<string> =>
        openDriver(driver, endpoints, settings).then(
          () => 'opened',
          (error: Error) => error.message,
        );
      // The drivers run concurrently, since each waits for its timeout.
      const [secure, ...plain] = await Promise.all([
        refusalOf(redisDriver, { tls: true }),
        ...[...drivers, postgresDriver, mysqlDriver].map((driver) => refusalOf(driver)),
      ]);
      for (const message of [secure, ...plain])
        expect(message).toMatch(/^127\.0\.0\.1:\d+ accepts the connection, but sends no (reply|greeting)/);
      expect(secure).toContain('if it does not use TLS, remove --tls');
    },
  );
});

test.each([
  ['a page', 'HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\n<html>'],
  ['a redirect', 'HTTP/1.1 302 Found\r\nLocation: /login\r\nContent-Length: 0\r\n\r\n'],
])('dynamodb reports a server that answers with %s', async (_, answer) => {
  await withServer(
    (socket) => socket.once('data', () => socket.end(answer)),
    (endpoints) =>
      expect(openDriver(dynamodbDriver, endpoints)).rejects.toThrow(/does not respond like DynamoDB: status/),
  );
});

/** Replies to each command. The client must wait for a reply before it sends the next one. */
function answering(reply: (command: string) => string): (socket: Socket) => void {
  return (socket) => socket.on('data', (data) => socket.write(reply(data.toString('latin1'))));
}

describe('an error reply', () => {
  test.each([
    ['OOM command not allowed when used memory > maxmemory.', true],
    ['ERR unknown command', true],
    ['ERR Connection timed out', false],
    ['upstream failure', false],
    ['UNCERTAIN the write may have taken effect', false],
  ])('of "%s" to redis is definite: %s', async (text, definite) => {
    const serve = answering((command) => {
      const replies = command.match(/PING/g)?.map(() => '+PONG\r\n') ?? [`-${text}\r\n`];
      return replies.join('');
    });
    await withServer(serve, async (endpoints) => {
      const { run, close } = await openDriver(redisDriver, endpoints);
      expect(await run('put', 1)).toMatchObject({ kind: 'failed', definite, message: text });
      await close();
    });
  });

  test.each([
    ['CLIENT_ERROR bad data chunk', true],
    ['SERVER_ERROR out of memory storing object', false],
  ])('of "%s" to memcached is definite: %s', async (text, definite) => {
    const serve = answering((command) => {
      if (command.startsWith('version')) return 'VERSION 1.6.0\r\n';
      return command.startsWith('stats') ? 'STAT item_size_max 1048576\r\nEND\r\n' : `${text}\r\n`;
    });
    await withServer(serve, async (endpoints) => {
      const { run, close } = await openDriver(memcachedDriver, endpoints);
      expect(await run('put', 1)).toMatchObject({ kind: 'failed', definite, message: text });
      await close();
    });
  });
});

test('redis waits for a server that is loading, and its key scan survives a lost connection', async () => {
  const troubles = { loading: 2, cuts: 2 };
  const serve = (socket: Socket) =>
    socket.on('data', (data) => {
      if (data.includes('PING'))
        socket.write(troubles.loading-- > 0 ? '-LOADING the dataset\r\n' : '+PONG\r\n');
      else if (!data.includes('MATCH')) socket.write(data.includes('SCAN') ? '*0\r\n' : '-ERR no\r\n');
      else if (troubles.cuts-- > 0) socket.destroy();
      else socket.write('*2\r\n$1\r\n0\r\n*1\r\n$3\r\na:1\r\n');
    });
  await withServer(serve, async (endpoints) => {
    const options = {
      endpoints,
      connections: 'shared',
      timeoutMs: 1,
      concurrentWorkers: 1,
      settings: {},
    } as const;
    const store = await redisDriver.openMaintenance!(options);
    expect(String(await store.findKeys!(Buffer.from('a:')))).toBe('a:1');
    await store.close();
  });
});

describe('a server that requires authentication', () => {
  test('is recognized by memcached', async () => {
    await withServer(
      answering(() => 'CLIENT_ERROR unauthenticated\r\n'),
      (endpoints) => expect(openDriver(memcachedDriver, endpoints)).rejects.toThrow(/requires credentials/),
    );
  });

  test('is recognized by etcd', async () => {
    const body = '{"error":"etcdserver: user name is empty","code":3}';
    await withServer(
      answering(() => `HTTP/1.1 400 Bad Request\r\nContent-Length: ${body.length}\r\n\r\n${body}`),
      (endpoints) =>
        expect(openDriver(etcdDriver, endpoints, { transport: 'gateway' })).rejects.toThrow(
          /requires authentication; pass --user/,
        ),
    );
  });
});

test('memcached closes a connection that receives unsolicited replies', async () => {
  await withServer(
    answering((command) => {
      if (command.startsWith('version')) return 'VERSION 1.6.0\r\n';
      return command.startsWith('stats') ? 'END\r\n' : 'STORED\r\nSTORED\r\n';
    }),
    async (endpoints) => {
      const { run, close } = await openDriver(memcachedDriver, endpoints);
      const outcomes = [await run('put', 1), await run('put', 2)];
      expect(outcomes).toContainEqual(
        expect.objectContaining({ kind: 'failed', message: expect.stringContaining('unsolicited') }),
      );
      await close();
    },
  );
});

test('a server that speaks only HTTP/2 is recognized', async () => {
  const settingsFrame = Buffer.from('000000040000000000', 'hex');
  await withServer(
    (socket) => socket.once('data', () => socket.write(settingsFrame)),
    (endpoints) => expect(openDriver(httpDriver, endpoints)).rejects.toThrow('speaks only HTTP/2'),
  );
});
