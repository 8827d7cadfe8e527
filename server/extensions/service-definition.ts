/** Defines and validates services. See ../services/service.ts for what a service consists of. */
import { types } from 'node:util';
import * as z from 'zod';
import { nearestName } from '../../platform/nearest-name.js';
import { type Consistency, type Quorum, replicasMax, requestLimitsDefault } from '../coordinator/index.js';
import { definiteError } from '../server-error.js';
import type { Command, Encoded, Query, Service, ServiceDefinition } from '../services/service.js';
import type { VnodeCommands } from '../vnode/index.js';

/**
 * Defines a service for `rkv server --service`. It returns its argument, and exists for type checking.
 *
 * @example
 * export default defineService({
 *   name: 'notes',
 *   init: () => new Map<string, string>(),
 *   commands: {
 *     put: (notes, key, [text]) => notes.set(key, String(text)).size,
 *     get: { isReadOnly: true, run: (notes, key) => notes.get(key) },
 *   },
 *   handoff: {
 *     keys: (notes) => notes.keys(),
 *     encode: (notes, key) => notes.get(key),
 *     merge: (notes, key, text) => notes.set(key, text),
 *     drop: (notes, key) => notes.delete(key),
 *   },
 * });
 */
export function defineService<State, Commands, Queries, Data extends Encoded = Encoded>(
  definition: ServiceDefinition<State, Commands, Queries, Data>,
): ServiceDefinition<State, Commands, Queries, Data> {
  return definition;
}

const word = z
  .string('must be a string')
  .regex(/^[a-z][a-z0-9_-]{0,63}$/i, 'must be a word of letters, digits, _ and -');
const anyFunction = z.custom<(...values: unknown[]) => never>(
  (value) => typeof value === 'function',
  'must be a function',
);
const syncFunction = anyFunction.refine(
  (run) => !types.isAsyncFunction(run),
  'must be synchronous; remove "async"',
);
const flag = z.boolean('must be true or false').optional();
const count = z.int().min(0);
const range = (most: number) => {
  const error = `must be a whole number from 1 to ${most}`;
  return z.int(error).min(1, error).max(most, error).optional();
};
const limits = {
  arguments: z
    .union(
      [
        count,
        z.tuple([count, z.union([count, z.literal(Number.POSITIVE_INFINITY)])]).refine(([a, b]) => a <= b),
      ],
      'must be a number or [min, max]',
    )
    .optional(),
  timeoutMs: range(requestLimitsDefault.quorumTimeoutMsMax),
};

/** Like `z.strictObject`, with advice for a misspelled field. */
function objectOf<Shape extends z.ZodRawShape>(
  shape: Shape,
  expected: string,
): z.ZodObject<Shape, z.core.$strict> {
  return z.strictObject(shape, {
    error: (issue) => {
      if (issue.code !== 'unrecognized_keys') return `must be ${expected}`;
      const nearest = nearestName(issue.keys[0]!, Object.keys(shape));
      const advice =
        nearest === undefined ? `use ${Object.keys(shape).join(', ')}` : `did you mean "${nearest}"?`;
      return `has an unknown field "${issue.keys[0]}"; ${advice}`;
    },
  });
}

const commandSchema = z.preprocess(
  (given) => (typeof given === 'function' ? { run: given } : given),
  objectOf({ run: anyFunction, isReadOnly: flag, ...limits }, 'a function, or an object with run'),
);
const querySchema = objectOf(
  { run: anyFunction, combine: syncFunction, ...limits },
  'an object with run and combine',
);
const handoffSchema = objectOf(
  { keys: syncFunction, encode: syncFunction, merge: syncFunction, drop: syncFunction },
  'an object with keys, encode, merge and drop',
);
const serviceSchema = objectOf(
  {
    name: word.refine(
      (name) => name.toLowerCase() !== 'rkv',
      'must not be "rkv", which the built-in commands use',
    ),
    replicas: range(replicasMax),
    init: syncFunction.optional(),
    commands: z.record(word, commandSchema, 'must be an object of commands, each named by one word'),
    queries: z.record(word, querySchema, 'must be an object of queries, each named by one word').optional(),
    handoff: z.preprocess((given) => (given === false ? undefined : given), handoffSchema.optional()),
    isDurable: flag,
    stop: syncFunction.optional(),
  },
  "a service, such as export default defineService({ name: 'hits', commands: { ... } })",
);

/** Validates a module's export as a service. Throws a ServerError with one line per problem. */
export function checkedService(exported: unknown, source: string): Service {
  const { data, error } = serviceSchema.safeParse(exported);
  const problems =
    data === undefined
      ? error.issues.map(({ path, message }) => `${path.join('.') || 'the export'} ${message}`)
      : conflictsIn(data, (exported as ServiceDefinition).handoff);
  if (data === undefined || problems.length > 0)
    throw definiteError(
      'bad-config',
      problems.map((problem) => `${source}: ${problem.replace(/[^?]$/, '$&.')}`).join('\n'),
    );
  const name = data.name.toLowerCase();
  const callable = (own: string, { arguments: counts, timeoutMs }: z.output<z.ZodObject<typeof limits>>) => ({
    service: name,
    name: `${name}.${own.toLowerCase()}`,
    counts:
      typeof counts === 'number'
        ? ([counts, counts] as const)
        : (counts ?? ([0, Number.POSITIVE_INFINITY] as const)),
    timeoutMs,
  });
  const calls = [
    ...Object.entries(data.commands).map(([own, { run, isReadOnly = false, ...rest }]) => ({
      kind: 'command',
      run,
      isReadOnly,
      ...callable(own, rest),
    })),
    ...Object.entries(data.queries ?? {}).map(([own, { run, combine, ...rest }]) => ({
      kind: 'query',
      run,
      combine,
      isReadOnly: true,
      ...callable(own, rest),
    })),
  ] as (Command | Query)[];
  const { init, stop, handoff, replicas = 1, isDurable = false } = data;
  return {
    name,
    replicas,
    isDurable,
    init,
    stop,
    handoff,
    calls: new Map(calls.map((one) => [one.name, one])),
  } as Service;
}

function conflictsIn(
  service: z.output<typeof serviceSchema>,
  handoff: ServiceDefinition['handoff'],
): string[] {
  const names = [...Object.keys(service.commands), ...Object.keys(service.queries ?? {})].map((name) =>
    name.toLowerCase(),
  );
  const twice = names.find((name, at) => names.indexOf(name) !== at);
  const functions = 'handoff: { keys, encode, merge, drop }';
  const problems = [
    names.length === 0 && 'the service has no commands',
    twice !== undefined && `two commands or queries are named "${twice}"; rename one of them`,
    (service.replicas ?? 1) > 1 && !handoff && `replicas are kept alike by merging, so add ${functions}`,
    service.init !== undefined &&
      handoff === undefined &&
      (service.replicas ?? 1) === 1 &&
      `the state would be lost when a partition moves; add ${functions}, or accept that with handoff: false`,
  ];
  return problems.filter((problem) => problem !== false);
}

/** Throws a ServerError if the services clash with each other, with custom commands or with the cluster's settings. */
export function checkServicesFit(
  services: readonly Service[],
  { quorum, consistency }: { quorum: Quorum; consistency?: Consistency | undefined },
  commands: VnodeCommands | undefined,
): void {
  const problems = services.flatMap(({ name, replicas, calls }, at) => {
    const shared = [...calls.keys()].find((call) => commands?.has(call));
    return [
      services.findIndex((other) => other.name === name) !== at &&
        `Two services are named ${name}. Rename one of them.`,
      shared !== undefined &&
        `Both --vnode and the service ${name} define ${shared.toUpperCase()}. Rename one of them.`,
      replicas > quorum.n &&
        `The service ${name} has ${replicas} replicas, but the cluster's n is ${quorum.n}. Use --n ${replicas}, or give the service fewer replicas.`,
      replicas > 1 &&
        consistency === 'atomic' &&
        `The service ${name} merges its replicas, which cannot be atomic. Use --consistency strict, or give the service one replica.`,
    ].filter((problem) => problem !== false);
  });
  if (problems.length > 0) throw definiteError('bad-config', problems.join('\n'));
}
