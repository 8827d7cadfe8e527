/** Custom commands on simulated clusters are applied once and survive handoff and member loss. */
import { describe, expect, it, test } from 'vitest';
import counter from '../../bin/templates/vnode.js';
import { SimulatedCluster } from '../testing/simulation/cluster/simulated-cluster.js';
import { checkedVnode } from './vnode-definition.js';

const vnodeCommands = checkedVnode(counter, 'templates/vnode.ts');

function ask(cluster: SimulatedCluster, node: number, command: string): string {
  const client = cluster.client(node);
  client.send(...command.split(' '));
  cluster.runUntil(command, () => client.replies.length === 1);
  return client.replies[0]!;
}

/** Retries like a client during a repair. UNAVAILABLE means the command was not applied. */
function askAgain(cluster: SimulatedCluster, node: number, command: string): string {
  let reply = '';
  cluster.runUntil(`a reply to ${command}`, () => {
    reply = ask(cluster, node, command);
    return !reply.startsWith('UNAVAILABLE');
  });
  return reply;
}

describe('a custom counter', () => {
  it('counts each call once, through any node', () => {
    const cluster = new SimulatedCluster({ nodes: 3, seed: 1, vnodeCommands });
    cluster.form();
    const clients = Array.from({ length: 30 }, (_, i) => cluster.client(i % 3));
    for (const client of clients) client.send('counter.add', 'hits', '2');
    cluster.runUntil('all replies', () => clients.every(({ replies }) => replies.length === 1));
    const counted = clients.map(({ replies }) => Number(replies[0])).sort((a, b) => a - b);
    expect(counted).toEqual(Array.from({ length: 30 }, (_, i) => 2 * i + 2));
    for (const node of [0, 1, 2]) expect(ask(cluster, node, 'COUNTER.GET hits')).toBe('60');
  });

  it('keeps working while its member is down, and hands off its state when the member returns', () => {
    const cluster = new SimulatedCluster({ nodes: 3, seed: 2, vnodeCommands });
    cluster.form();
    for (let i = 0; i < 20; i++) ask(cluster, 0, `COUNTER.ADD c${i} 1`);
    cluster.crash(2);
    cluster.runUntil('both see the loss', () => !cluster.node(0).isReady && !cluster.node(1).isReady);
    for (let i = 0; i < 20; i++) expect(ask(cluster, i % 2, `COUNTER.ADD c${i} 1`)).toBe('2');
    cluster.restart(2);
    cluster.form();
    for (let i = 0; i < 20; i++) expect(askAgain(cluster, 2, `COUNTER.ADD c${i} 1`)).toBe('3');
  });

  it('reports invalid calls', () => {
    const cluster = new SimulatedCluster({ nodes: 1, seed: 3, vnodeCommands });
    expect(ask(cluster, 0, 'COUNTER.ADD c')).toBe("ERR wrong number of arguments for 'counter.add' command");
    expect(ask(cluster, 0, 'COUNTER.ADD')).toBe("ERR wrong number of arguments for 'counter.add' command");
    expect(ask(cluster, 0, 'COUNTER.ADD c x')).toBe('ERR the counter and the amount must be integers');
    expect(ask(cluster, 0, 'COUNTER.SUB c 1')).toMatch(/^ERR unknown command 'COUNTER.SUB'/);
    expect(ask(cluster, 0, 'EXISTS c')).toBe('0');
  });
});

test('rejects arguments too large for a message between nodes', () => {
  const many = checkedVnode({ 'A.B': { arguments: 2, run: () => ({ reply: 1 }) } }, 'my.ts');
  const cluster = new SimulatedCluster({ nodes: 1, seed: 5, vnodeCommands: many });
  const client = cluster.client(0);
  const half = 'x'.repeat(8 * 1024 * 1024);
  client.send('A.B', 'k', half, half);
  cluster.runUntil('the reply', () => client.replies.length === 1);
  expect(client.replies).toEqual([
    'ERR arguments of 16777224 bytes are too large: the limit is 16777216 in total',
  ]);
});

test('describes and counts custom commands like those of a Redis module', () => {
  const cluster = new SimulatedCluster({ nodes: 1, seed: 4, vnodeCommands });
  ask(cluster, 0, 'COUNTER.ADD c 5');
  ask(cluster, 0, 'COUNTER.ADD c');
  const own = 'counter.add counter.get';
  expect(ask(cluster, 0, 'COMMAND LIST')).toMatch(new RegExp(` ${own}$`));
  expect(ask(cluster, 0, 'COMMAND LIST FILTERBY MODULE counter')).toBe(own);
  const without = new SimulatedCluster({ nodes: 1, seed: 4 });
  expect(Number(ask(cluster, 0, 'COMMAND COUNT'))).toBe(Number(ask(without, 0, 'COMMAND COUNT')) + 2);
  expect(ask(cluster, 0, 'COMMAND DOCS counter.add')).toBe(
    "counter.add summary Changes a key, as defined by the server's --vnode module group module " +
      'arguments name key type string name argument type string module counter',
  );
  expect(ask(cluster, 0, 'COMMAND DOCS counter.get')).toMatch(/^counter.get summary Reads a key, /);
  expect(ask(cluster, 0, 'COMMAND INFO counter.add')).toMatch(/^counter.add 3 write denyoom module 1 1 1 /);
  expect(ask(cluster, 0, 'COMMAND GETKEYS COUNTER.ADD c 5')).toBe('c');
  expect(ask(cluster, 0, 'INFO commandstats')).toContain('cmdstat_counter.add:calls=1,rejected_calls=1\r\n');
  expect(ask(cluster, 0, 'INFO stats')).toMatch(/total_commands_processed:[1-9]/);
});

test('reports all problems in a module at once', () => {
  const run = () => ({ reply: 1 });
  const wrong = {
    ADD: { run },
    'RKV.ADD': { run },
    'A.B': {},
    'A.C': { run, arguments: -1 },
    'A.D': { run, arguments: [2, 1] },
    'A.E': { run, arguments: null },
    'A.F': { run: async () => run() },
    'a.b': { run },
  };
  expect(() => checkedVnode(wrong, 'my.ts')).toThrow(
    [
      'my.ts: "ADD" is not a valid command name; use two words joined by a dot, such as COUNTER.ADD.',
      'my.ts: "RKV.ADD" is not a valid command name; use two words joined by a dot, such as COUNTER.ADD.',
      'my.ts: A.B is missing the function run(value, arguments).',
      'my.ts: "arguments" of A.C must be a number or [min, max], got -1.',
      'my.ts: "arguments" of A.D must be a number or [min, max], got [2,1].',
      'my.ts: "arguments" of A.E must be a number or [min, max], got null.',
      'my.ts: the run function of A.F must be synchronous; remove "async".',
      'my.ts: A.B and a.b differ only in case; rename one of them.',
    ].join('\n'),
  );
  for (const nothing of [undefined, {}, 5])
    expect(() => checkedVnode(nothing, 'my.ts')).toThrow(/my.ts does not export any commands/);
});
