import { Socket } from 'node:net';
import { expect, test } from 'vitest';
import type { Connect, SqlClient } from './client.js';
import { connectToPrimary } from './connect-to-primary.js';

/** Each server is named after how it behaves. */
function search(...hosts: string[]) {
  const sockets = new Map<string, Socket>();
  const connect: Connect = async ({ host }) => {
    if (host === 'down') throw new Error('connection refused');
    const query = async () => {
      if (host === 'compatible') throw new Error('no such function');
      if (host === 'silent') await new Promise(() => {});
      return { rows: [{ found: host === 'replica' }], changed: 0 };
    };
    sockets.set(host, new Socket());
    return { host, query, takeOver: () => sockets.get(host)! } as unknown as SqlClient;
  };
  const others = hosts.map((host) => ({ host, port: 1 }));
  const found = connectToPrimary(connect, { others, isReplica: '', timeoutMs: 10 })(others[0]!);
  return { found, open: () => [...sockets].filter(([, socket]) => !socket.destroyed).map(([host]) => host) };
}

test.each(['primary', 'compatible'])(
  'passes over other servers to a %s one, and disconnects from them',
  async (host) => {
    const { found, open } = search('replica', 'down', 'silent', host);
    expect(await found).toMatchObject({ host });
    expect(open()).toEqual([host]);
  },
);

test('never settles for a replica', () =>
  expect(search('replica', 'down').found).rejects.toThrow(
    /^replica:1 is a replica.* Also, connection refused$/,
  ));
