// Servers that answer a built-in driver's gets and puts without storing anything. A load thread rehearses against one,
// so that V8 compiles the driver before the store sees its first request.
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';

interface Script {
  /** Matches each request in a chunk, and captures its command. */
  readonly request: RegExp;
  /** Each command gets its replies in turn. */
  readonly replies: Readonly<Record<string, readonly string[]>>;
  readonly otherwise: string;
}

const value = 'v'.repeat(100);

const scripts: Readonly<Record<string, Script>> = {
  redis: {
    request: /\*\d+\r\n\$\d+\r\n([A-Z]+)\r\n/g,
    replies: { GET: [`$100\r\n${value}\r\n`, '$-1\r\n'] },
    otherwise: '+OK\r\n',
  },
  memcached: {
    request: /(get|set|version|stats) [^\r\n]*\r\n/g,
    replies: {
      get: [`VALUE key 0 100\r\n${value}\r\nEND\r\n`, 'END\r\n'],
      set: ['STORED\r\n'],
      version: ['VERSION 1.6.0\r\n'],
    },
    otherwise: 'END\r\n',
  },
  http: {
    request: /([A-Z]+) \S+ HTTP\/1\.1\r\n/g,
    replies: {
      GET: [
        `HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n${value}`,
        'HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n',
      ],
    },
    otherwise: 'HTTP/1.1 204 No Content\r\n\r\n',
  },
};

export interface StandIn {
  readonly endpoint: { host: string; port: number };
  /** The built-in operations that it can answer. */
  readonly operations: readonly string[];
  close(): void;
}

/** Listens on a free loopback port. Resolves with undefined if the driver has no stand-in, or listening is not allowed. */
export async function startStandIn(driver: string): Promise<StandIn | undefined> {
  const script = scripts[driver];
  if (script === undefined) return undefined;
  const sockets: Socket[] = [];
  const server = createServer({ noDelay: true }, (socket) => {
    sockets.push(socket);
    answer(socket, script);
  });
  try {
    await once(server.listen(0, '127.0.0.1'), 'listening');
  } catch {
    return undefined;
  }
  return {
    endpoint: { host: '127.0.0.1', port: (server.address() as AddressInfo).port },
    operations: ['get', 'put', 'get_own_puts'],
    close: () => {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

function answer(socket: Socket, { request, replies, otherwise }: Script): void {
  let count = 0;
  socket.on('error', () => socket.destroy());
  socket.on('data', (chunk: Buffer) => {
    let text = '';
    for (const [, command] of chunk.toString('latin1').matchAll(request)) {
      const own = replies[command!];
      text += own === undefined ? otherwise : own[count++ % own.length];
    }
    socket.write(text, 'latin1');
  });
}
