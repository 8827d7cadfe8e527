// Looks for the keys of a run and deletes them one by one, with the driver's own `get` and `delete`, in stores that cannot list
// the keys of a prefix. It asks for no other keys, and leaves them as they are.
import { ConfigurationError } from '../configuration-error.js';
import type { Driver } from '../driver.js';
import { formatCount, formatEndpoint } from '../formats.js';
import type { OperationsReport } from '../load/load-plan.js';
import { localHost } from '../load/load-threads.js';
import { busyWorkers, type LoadContext, type LoadOutcome, runUnmeasured } from '../load/unmeasured-load.js';
import { SeenKeys } from './seen-keys.js';
import { describeKeys, listWrittenKeys } from './written-keys.js';

/** At 100,000 reads a second, the look at so many takes 100 seconds. */
const keysMax = 10_000_000;
/** A busy store may refuse some requests; both operations may be repeated. */
const retriesMax = 20;
/** A store that answers nothing for so long is given up, or after two timeouts if that is longer. */
const silenceMsMin = 10_000;
/** Keys that fail before the others are given up, too. */
const undeletedMax = 1000;
/** How often load threads tell what they have seen; they read on for as long behind a key that exists. */
const reportIntervalMs = 100;

const looking = [{ name: 'get', weight: 1 }];
/** Each key is deleted, whatever the read says, which only counts: a replica may not have the latest keys yet. */
const deleting = {
  operations: [{ name: 'delete', weight: 1, steps: [{ operation: 'get' }, { operation: 'delete' }] }],
  shutdownOnError: undeletedMax,
};
const deletingOne = {
  ...{ operations: [{ name: 'delete', weight: 1 }], operationsMax: 1, concurrentWorkers: 1, threads: 1 },
  retries: { max: 0, on: 'any' as const },
};

/** Once through the keys of a generator, on one endpoint. */
interface Pass {
  readonly count: number;
  readonly load: Pick<LoadContext['plan'], 'keyGenerator' | 'operationsMax' | 'endpoints'>;
}

export class KeyByKey {
  readonly #context: LoadContext;
  readonly #driver: Driver;
  readonly #passes: readonly Pass[];
  /** The passes that have deleted all their keys. */
  readonly #cleared = new Set<Pass>();
  readonly #seen = new SeenKeys();
  /** Of keys that the run may write. */
  readonly count: number;

  /** Throws ConfigurationError where it is not possible. */
  constructor(context: LoadContext, driver: Driver) {
    const { plan } = context;
    const lists = driverProblem(driver) ?? listWrittenKeys(plan);
    if (typeof lists === 'string') throw refusal(lists);
    this.#context = context;
    this.#driver = driver;
    this.count = lists.reduce((sum, { count }) => sum + count, 0);
    if (this.count > keysMax)
      throw refusal(
        `driver "${driver.name}" can only look for one key after the other, which takes too long for ${formatCount(this.count)} keys; use ${formatCount(keysMax)} at most, or remove --clean-up`,
      );
    this.#passes = lists.flatMap(({ count, ...list }) =>
      placesOf(plan).map((endpoints) => ({ count, load: { ...list, endpoints } })),
    );
  }

  /**
   * The name of a key that exists. Undefined when all are missing and the store lets them be deleted, or when it was interrupted.
   * Rejects when the store does not say so.
   */
  async find(): Promise<string | undefined> {
    const { signal, plan } = this.#context;
    for (const { count, load } of this.#passes) {
      const enough = new AbortController();
      const seen = new SeenKeys();
      const until = AbortSignal.any([signal, enough.signal]);
      const onOperations = (report: OperationsReport): void => {
        seen.add(report);
        if (seen.hasFound) enough.abort();
      };
      const look = { ...load, operations: looking };
      const { ok, missing, problem } = await this.#run(look, { signal: until, onOperations });
      if (signal.aborted) return undefined;
      if (ok > missing)
        return seen.first?.toString() ?? `one of these: ${describeKeys(load.keyGenerator, plan.keyPrefix)}`;
      if (problem !== undefined)
        throw new Error(`cannot look whether the keys of this run exist (${problem}); nothing was written`);
      if (missing < count)
        throw new Error(
          'the driver does not say of every key whether it exists, as --clean-up needs it; remove --clean-up',
        );
    }
    await this.#tryDelete();
    return undefined;
  }

  /** Keys that were there and were deleted, by all calls of `delete`. */
  get deleted(): number {
    return this.#seen.deleted;
  }

  /**
   * Deletes every key and resolves with `deleted`. Rejects when some are left, with the reason of the first. A further call
   * repeats only the passes that have failed.
   */
  async delete(): Promise<number> {
    // After Ctrl-C as well; a second one ends the process.
    const { signal } = new AbortController();
    const onOperations = (report: OperationsReport): void => this.#seen.add(report);
    let first: string | undefined;
    for (const pass of this.#passes) {
      if (this.#cleared.has(pass)) continue;
      const { count, load } = pass;
      // Of several servers, the others may be up.
      const { ok, problem } = await this.#run({ ...load, ...deleting }, { signal, onOperations }).catch(
        (error: Error) => ({ ok: 0, problem: error.message }),
      );
      if (problem === undefined && ok >= count) this.#cleared.add(pass);
      else first ??= problem ?? `${formatCount(count - ok)} keys were not deleted`;
    }
    if (first !== undefined) throw new Error(first);
    return this.deleted;
  }

  /** Some stores let people write who may not delete. A key that is missing shows it before there are others. */
  async #tryDelete(): Promise<void> {
    const [first] = this.#passes;
    if (first === undefined) return;
    // In this thread, since to start another one takes longer than the delete.
    const here = { driver: { object: this.#driver }, host: localHost };
    const { problem } = await this.#run({ ...first.load, ...deletingOne }, here);
    if (problem !== undefined)
      throw new Error(`the store does not delete keys (${problem}); remove --clean-up`);
  }

  /** Rejects when the store cannot be used; `problem` is the first failure of an operation. */
  async #run(
    load: Parameters<typeof runUnmeasured>[1],
    changed: Partial<LoadContext>,
  ): Promise<Pick<LoadOutcome, 'ok' | 'missing'> & { problem: string | undefined }> {
    const { onOperations, signal, ...context } = { ...this.#context, ...changed };
    const silence = new AbortController();
    const timer = setTimeout(() => silence.abort(), Math.max(silenceMsMin, 2 * context.plan.timeoutMs));
    const until = {
      signal: AbortSignal.any([signal, silence.signal]),
      onOperations(report: OperationsReport): void {
        timer.refresh();
        onOperations?.(report);
      },
    };
    const done = await runUnmeasured(
      { ...context, ...until },
      {
        concurrentWorkers: busyWorkers(context.plan),
        // Many requests in one packet take the store, and this machine, a part of the time.
        connections: 'shared',
        valueGenerator: ['fixed_bin', 1],
        retries: { max: retriesMax, on: 'any' },
        reportIntervalMs,
        // Its records have the names of the keys.
        verify: { operationsMax: 0, bodyShare: 0, keysAreBytes: true, hasDeletes: false, expect: [] },
        ...load,
      },
    ).finally(() => clearTimeout(timer));
    const silent = silence.signal.aborted ? 'the store does not reply' : undefined;
    const { ok, missing, failure, abortReason } = done ?? { ok: 0, missing: 0 };
    return { ok, missing, problem: abortReason ?? failure?.reason ?? silent };
  }
}

function refusal(message: string): ConfigurationError {
  return new ConfigurationError([{ path: 'cleanUp', message }]);
}

function driverProblem({ name, operations = [], forgetsAtClose }: Driver): string | undefined {
  if (forgetsAtClose === true)
    return `driver "${name}" forgets all keys when the run ends, so none are left; remove --clean-up`;
  const lacking = ['get', 'delete'].filter((one) => !operations.includes(one));
  if (lacking.length === 0) return undefined;
  return `needs the operations get and delete, and driver "${name}" does not list ${lacking.join(' and ')}; remove --clean-up`;
}

/** Workers of most drivers write to one endpoint each, so a key may be on any of them. */
function placesOf({ endpoints }: LoadContext['plan']): Pass['load']['endpoints'][] {
  const places = new Map(endpoints.map((endpoint) => [formatEndpoint(endpoint), [endpoint]]));
  return places.size === 0 ? [[]] : [...places.values()];
}
