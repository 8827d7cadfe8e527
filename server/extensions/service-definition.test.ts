import { describe, expect, expectTypeOf, it, test } from 'vitest';
import hits from '../../bin/templates/service.js';
import { defineService, type RkvClient, ServiceClient, type ServiceVnode } from '../index.js';
import { checkedService, checkServicesFit } from './service-definition.js';
import { checkedVnode } from './vnode-definition.js';

const run = () => 1;
const handoff = { keys: run, encode: run, merge: run, drop: run };
const ping = { name: 'my', commands: { ping: run } };

function problemsOf(check: () => unknown): string[] {
  try {
    check();
    return [];
  } catch (error) {
    expect(error).toMatchObject({ code: 'bad-config' });
    return (error as Error).message.split('\n');
  }
}

describe('checkedService', () => {
  it('fills in the defaults, and lowercases the names', () => {
    const service = checkedService(
      {
        name: 'My',
        commands: { Ping: run, get: { run, isReadOnly: true, arguments: 2, timeoutMs: 50 } },
        queries: { top: { run, combine: run, arguments: [1, Number.POSITIVE_INFINITY] } },
      },
      'my.ts',
    );
    expect(service).toMatchObject({ name: 'my', replicas: 1, isDurable: false, handoff: undefined });
    expect(Object.fromEntries(service.calls)).toMatchObject({
      'my.ping': { kind: 'command', run, isReadOnly: false, counts: [0, Number.POSITIVE_INFINITY] },
      'my.get': { kind: 'command', isReadOnly: true, counts: [2, 2], timeoutMs: 50 },
      'my.top': { kind: 'query', isReadOnly: true, counts: [1, Number.POSITIVE_INFINITY] },
    });
  });

  it.each([
    ['the generated counter', hits],
    ['state that may be discarded', { ...ping, init: run, handoff: false }],
    ['handoff without init', { ...ping, handoff }],
    ['an asynchronous command', { ...ping, commands: { ping: async () => 1 } }],
    ['only queries', { ...ping, commands: {}, queries: { top: { run, combine: run } } }],
  ])('accepts %s', (_, service) => {
    expect(problemsOf(() => checkedService(service, 'my.ts'))).toEqual([]);
  });

  const example = "a service, such as export default defineService({ name: 'hits', commands: { ... } }).";
  const wordRule = 'must start with a letter, and have at most 64 letters, digits, _ and -.';
  const countsRule = 'commands.a.arguments must be a whole number from 0, or [min, max] with min <= max.';
  const functions = 'handoff: { keys, encode, merge, drop }';
  const replicated = `a service with 3 replicas needs handoff functions to copy keys between them; add ${functions}, or use one replica.`;

  it.each([
    [undefined, `the default export is missing; it must be ${example}`],
    [run, `the default export must be ${example}`],
  ])('refuses the export %s', (exported, problem) => {
    expect(problemsOf(() => checkedService(exported, 'my.ts'))).toEqual([`my.ts: ${problem}`]);
  });

  it.each<[object, string]>([
    [{ name: undefined }, "name is missing; it must be a string, such as 'hits'."],
    [{ name: 'page.views' }, `name ${wordRule}`],
    [{ name: '2fast' }, `name ${wordRule}`],
    [{ name: 'x'.repeat(65) }, `name ${wordRule}`],
    [{ name: 'RKV' }, 'name must not be "rkv", which the built-in commands use.'],
    [{ replicas: 0 }, 'replicas must be a whole number from 1 to 8.'],
    [{ replicas: '3' }, 'replicas must be a whole number from 1 to 8.'],
    [{ replica: 3 }, 'the service has an unknown field "replica"; did you mean "replicas"?'],
    [
      { merge: run },
      'the service has an unknown field "merge"; the fields are name, replicas, init, commands, queries, handoff, isDurable, stop.',
    ],
    [{ init: new Map() }, 'init must be a function.'],
    [{ init: async () => 1 }, 'init must be synchronous; remove "async".'],
    [{ isDurable: 1 }, 'isDurable must be true or false.'],
    [
      { commands: undefined },
      'commands is missing; it must be an object such as { add(state, key, args) { ... } }.',
    ],
    [
      { commands: {} },
      'the service has no commands or queries; add one, such as commands: { ping: () => 1 }.',
    ],
    [
      { commands: { 'MY.ADD': run } },
      `commands.MY.ADD has an invalid name; omit the service's name and the dot, which rkv adds.`,
    ],
    [{ commands: { 'a b': run } }, `commands.a b has an invalid name; it ${wordRule}`],
    [{ commands: { a: 5 } }, 'commands.a must be a function, or an object with run.'],
    [{ commands: { a: {} } }, 'commands.a.run is missing; it must be a function.'],
    [
      { commands: { a: { run, readOnly: true } } },
      'commands.a has an unknown field "readOnly"; did you mean "isReadOnly"?',
    ],
    ...[-1, 1.5, '1', [2, 1], [-1, 1], [1]].map((counts): [object, string] => [
      { commands: { a: { run, arguments: counts } } },
      countsRule,
    ]),
    [
      { commands: { a: { run, timeoutMs: 60_001 } } },
      'commands.a.timeoutMs must be a whole number from 1 to 60000.',
    ],
    [{ queries: { top: run } }, 'queries.top must be an object with run and combine.'],
    [{ queries: { top: { run } } }, 'queries.top.combine is missing; it must be a function.'],
    [
      { queries: { PING: { run, combine: run } } },
      'two commands or queries are named "ping", ignoring case; rename one of them.',
    ],
    [{ handoff: true }, 'handoff must be an object with keys, encode, merge and drop, or false.'],
    [{ handoff: { ...handoff, drop: undefined } }, 'handoff.drop is missing; it must be a function.'],
    [
      { handoff: { ...handoff, merge: async () => {} } },
      'handoff.merge must be synchronous; remove "async".',
    ],
    [
      { init: run },
      `handoff is missing, so the state from init would be lost when a partition moves or a node stops; add ${functions}, or accept that with handoff: false.`,
    ],
    [{ init: run, replicas: 3 }, replicated],
    [{ init: run, replicas: 3, handoff: false }, replicated],
  ])('refuses %o', (changes, problem) => {
    expect(problemsOf(() => checkedService({ ...ping, ...changes }, 'my.ts'))).toEqual([`my.ts: ${problem}`]);
  });

  it('reports all problems at once', () => {
    const wrong = { name: '', commands: { a: {} }, replica: 3, querys: {} };
    expect(problemsOf(() => checkedService(wrong, 'my.ts'))).toEqual([
      `my.ts: name ${wordRule}`,
      'my.ts: commands.a.run is missing; it must be a function.',
      'my.ts: the service has an unknown field "replica"; did you mean "replicas"?',
      'my.ts: the service has an unknown field "querys"; did you mean "queries"?',
    ]);
  });
});

describe('checkServicesFit', () => {
  const [counter, single] = [checkedService(hits, 'hits.ts'), checkedService(ping, 'my.ts')];
  const quorum = { n: 3, r: 2, w: 2 };
  const commandsOf = (name: string) => checkedVnode({ [name]: { run } }, 'vnode.ts');

  it('accepts services that fit', () => {
    checkServicesFit([counter, single], { quorum, consistency: 'strict' }, commandsOf('HITS.RESET'));
    checkServicesFit([single], { quorum, consistency: 'atomic' }, undefined);
  });

  it('reports all clashes at once', () => {
    const settings = { quorum: { ...quorum, n: 2 }, consistency: 'atomic' } as const;
    expect(
      problemsOf(() => checkServicesFit([single, single, counter], settings, commandsOf('Hits.Top'))),
    ).toEqual([
      'Two services are named my. Rename one of them, or pass its file only once.',
      'Both --vnode and the service hits define HITS.TOP. Rename one of them.',
      'The service hits has 3 replicas, but the cluster keeps at most 2 (--n). Start every member with --n 3, or give the service fewer replicas.',
      'The service hits has 3 replicas, but --consistency atomic only supports services with one. Use --consistency strict, or give the service one replica.',
    ]);
  });
});

// The type check of `npm run lint` enforces these expectations.
test('the state, the names and the replies are inferred', () => {
  type Notes = Map<string, string>;
  const notes = defineService({
    name: 'notes',
    init: (): Notes => new Map(),
    commands: {
      put(state, key, args, vnode) {
        expectTypeOf(state).toEqualTypeOf<Notes>();
        expectTypeOf(args).toEqualTypeOf<Buffer[]>();
        expectTypeOf(vnode).toEqualTypeOf<ServiceVnode>();
        state.set(key, String(args[0]));
      },
      get: { isReadOnly: true, run: (state, key) => state.get(key) },
      read: async (state, key) => ({ bytes: new Uint8Array(1), has: state.has(key) }),
      take: (state, key, _, vnode) => state.get(key) ?? vnode.waitForChange(10),
    },
    queries: {
      list: {
        run: (state, _, covers) => [...state.keys()].filter(covers),
        combine: (lists: string[][]) => lists.flat(),
      },
    },
    handoff: {
      keys: (state) => state.keys(),
      encode: (state, key) => state.get(key),
      merge(state, key, data) {
        expectTypeOf(data).toEqualTypeOf<string>();
        state.set(key, data);
      },
      drop: (state, key) => state.delete(key),
    },
  });
  const calls = async (connection: RkvClient) => {
    const client = new ServiceClient(connection, notes);
    expectTypeOf<Parameters<typeof client.call>[0]>().toEqualTypeOf<'put' | 'get' | 'read' | 'take'>();
    expectTypeOf(await client.call('put', 'k', 'v')).toEqualTypeOf<null>();
    expectTypeOf(await client.call('get', 'k')).toEqualTypeOf<string | null>();
    expectTypeOf(await client.call('take', 'k')).toEqualTypeOf<string | null>();
    expectTypeOf(await client.call('read', 'k')).toEqualTypeOf<{ bytes: Buffer; has: boolean }>();
    expectTypeOf(await client.query('list')).toEqualTypeOf<string[]>();
    const { results } = await client.quorum({ n: 3, w: 2 }, 'get', 'k');
    expectTypeOf(results[0]!.reply).toEqualTypeOf<string | null>();
    expectTypeOf(await new ServiceClient(connection, hits).query('top', 10)).toEqualTypeOf<
      [string, number][]
    >();
    // @ts-expect-error A query is not a command.
    await client.call('list', 'k');
    // @ts-expect-error A command is not a query.
    await client.query('get');
    // @ts-expect-error A service without queries has no query names.
    await new ServiceClient(connection, defineService({ name: 'my', commands: { ping: run } })).query('list');
  };
  expect(calls).toBeTypeOf('function');
});
