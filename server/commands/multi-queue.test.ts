// MULTI and EXEC with --non-atomic-multi.
import { describe, expect, it } from 'vitest';
import type { NodeLimits } from '../node-options.js';
import { SimulatedCluster } from '../testing/simulation/cluster/simulated-cluster.js';

/** Sends the commands in one pipeline, and returns the replies. The elements of an array are joined by spaces. */
function replies(
  commands: readonly string[],
  nodes = 1,
  limits: Partial<NodeLimits> = {},
): readonly string[] {
  const cluster = new SimulatedCluster({ nodes, seed: 1, limits: { multiCommandsMax: 2000, ...limits } });
  if (nodes > 1) cluster.form();
  const client = cluster.client(0);
  for (const command of commands) client.send(...command.split(' '));
  cluster.runUntil('all replies', () => client.replies.length === commands.length);
  return client.replies;
}

const aborted = 'EXECABORT Transaction discarded because of previous errors.';

describe('MULTI', () => {
  it.each([1, 3])('runs its commands in order on %i nodes, and continues after an error', (nodes) => {
    const queued = ['SET a 1', 'INCR a', 'GET a', 'SET a x', 'INCR a', 'KEYS *', 'DEL a'];
    expect(replies(['MULTI', ...queued, 'EXEC', 'EXISTS a'], nodes)).toEqual([
      'OK',
      ...queued.map(() => 'QUEUED'),
      'OK 2 2 OK ERR value is not an integer or out of range a 1',
      '0',
    ]);
  });

  it.each([1, 3])('runs long queues and long commands on %i nodes', { tags: 'slow' }, (nodes) => {
    const counts = Array.from({ length: 1200 }, (_, i) => i + 1);
    const long = `EXISTS ${counts.map(() => 'n').join(' ')}`;
    const found = replies(['MULTI', ...counts.map(() => 'INCR n'), long, 'PING', 'EXEC', 'GET n'], nodes);
    expect(found.slice(-2)).toEqual([`${counts.join(' ')} 1200 PONG`, '1200']);
  });

  it('continues after a reply that is written in pieces', () => {
    const found = replies(['MULTI', `MGET${' a'.repeat(5000)}`, 'PING', 'EXEC']);
    expect(found.at(-1)).toBe(`${'nil '.repeat(5000)}PONG`);
  });

  it.each([
    ['DISCARD', 'ERR EXEC without MULTI'],
    ['RESET', 'ERR EXEC without MULTI'],
    ['NONSENSE', aborted],
    ['GET', aborted],
    ['WATCH a', aborted],
  ])('runs nothing after %s', (command, reply) => {
    const found = replies(['MULTI', 'SET a 1', command, 'PING', 'EXEC', 'EXISTS a']);
    expect(found.slice(-2)).toEqual([reply, '0']);
  });

  it.each([{ multiCommandsMax: 1 }, { clientRequestBytesMax: 40 }])('runs nothing beyond %o', (limits) => {
    expect(replies(['MULTI', 'SET a 1', 'SET b 2', 'EXEC', 'DBSIZE'], 1, limits).slice(1)).toEqual([
      'QUEUED',
      expect.stringContaining('send smaller batches'),
      aborted,
      '0',
    ]);
  });

  it('can be empty, and cannot be nested', () => {
    expect(replies(['MULTI', 'MULTI', 'EXEC', 'DISCARD'])).toEqual([
      'OK',
      'ERR MULTI calls can not be nested',
      '',
      'ERR DISCARD without MULTI',
    ]);
  });

  it('sends invalidations after the reply to EXEC, not inside it', () => {
    const cluster = new SimulatedCluster({ nodes: 1, seed: 1, limits: { multiCommandsMax: 2000 } });
    const client = cluster.client(0);
    const pings = Array.from({ length: 600 }, () => 'PING');
    for (const command of ['HELLO 3', 'CLIENT TRACKING ON', 'GET a', 'MULTI', 'SET a 1', ...pings, 'EXEC'])
      client.send(...command.split(' '));
    cluster.runUntil('the invalidation', () => client.replies.some((reply) => reply.includes('invalidate')));
    expect(client.replies.at(-2)).toBe(`OK${' PONG'.repeat(600)}`);
  });

  it('names the flag when it is turned off', () => {
    expect(replies(['MULTI'], 1, { multiCommandsMax: 0 })[0]).toContain('--non-atomic-multi');
  });
});
