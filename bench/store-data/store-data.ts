// What happens to the data of a store around the load, so that nobody's is harmed: users are told what will be written before
// it is; `setup`, the records and `teardown` are the run's own; `--clean-up` deletes the keys of a prefix under which there was
// none before, or one by one where a store cannot list them. None of it is in any figure.

import { RkvError } from '../../platform/rkv-error.js';
import { oneLine } from '../../results/format.js';
import type { Results } from '../../results/schema.js';
import { isSqlDialect } from '../commands/sql-text.js';
import type { PlannedCommand } from '../config/plan-operations.js';
import { withoutSecretWords } from '../config/redact-plan.js';
import { ConfigurationError } from '../configuration-error.js';
import type { StoreMaintenance } from '../driver.js';
import { formatCount, formatEndpoint } from '../formats.js';
import type { FoundDriver } from '../load/find-driver.js';
import { type LoadContext, runUnmeasured } from '../load/unmeasured-load.js';
import { KeyByKey } from './key-by-key.js';
import { preloadStore } from './preload.js';
import { describeWrites } from './written-keys.js';

/** Nobody waits longer to be told how many keys a store holds. */
const countMsMax = 1000;
/** Building an index, or emptying a database, takes longer than an operation. */
const commandMsMin = 10 * 60_000;

/** A store that a fault has ended may just be starting again. */
const deleteMsMax = 10_000;
/** The first pause between attempts. It doubles, since an attempt may go through all keys. */
const deletePauseMs = 500;

class StoreDataError extends RkvError {
  override readonly name = 'StoreDataError';
}

interface StoreDataOptions extends Omit<LoadContext, 'driver'> {
  found: FoundDriver;
  note(line: string): void;
  /** Takes the line about the keys that will be written. */
  onWrites(line: string): void;
  /** Set in a verified run, which records what the preload writes. */
  preload?: Pick<LoadContext, 'plan' | 'onOperations'> | undefined;
}

type ListingStore = Required<Pick<StoreMaintenance, 'findKeys' | 'deleteKeys'>>;
type Restored = Pick<Results, 'cleanUp' | 'teardownProblem'>;

export class StoreData {
  readonly #options: StoreDataOptions;
  readonly #context: LoadContext;
  /** Whether keys of the prefix can only be those of this run. */
  #ownsPrefix = false;
  /** In a store that cannot list its keys. */
  #keys: KeyByKey | undefined;
  #isSetUp = false;

  constructor(options: StoreDataOptions) {
    this.#options = options;
    this.#context = { ...options, driver: options.found.reference };
  }

  /** Rejects, with exit code 3 and before the first write, when the store refuses or the clean-up would not be safe. */
  async prepare(): Promise<void> {
    const { plan, found, signal, note, onWrites } = this.#options;
    if (plan.cleanUp === true) await this.#claimPrefix(plan.keyPrefix!);
    if (signal.aborted) return;
    // A driver that logs in may find its store without an address, as DynamoDB's does by the region.
    const isOfOthers =
      plan.cluster === undefined && (plan.endpoints.length > 0 || found.driver.logsIn === true);
    if (isOfOthers && describeWrites(plan, '') !== undefined)
      onWrites(describeWrites(plan, await this.#place())!);
    if (plan.setup !== undefined) {
      this.#isSetUp = true;
      const problem = await this.#runCommands(plan.setup, signal);
      if (problem !== undefined) throw new StoreDataError(`setup: ${problem}; nothing was measured`);
    }
    if (!signal.aborted) await this.#checkCommands();
    if (!signal.aborted) await preloadStore({ ...this.#context, ...this.#options.preload, note });
  }

  /** Whatever way the run has ended: what failed is said, and rejects nothing. */
  async restore(): Promise<Restored> {
    const { plan, note } = this.#options;
    const restored: Restored = {};
    if (this.#ownsPrefix) restored.cleanUp = await this.#deleteKeys(plan.keyPrefix!);
    if (plan.teardown === undefined || (plan.setup !== undefined && !this.#isSetUp)) return restored;
    // After Ctrl-C as well; a second one ends the process.
    const problem = await this.#runCommands(plan.teardown, new AbortController().signal).catch(reasonOf);
    if (problem === undefined) return restored;
    note(`teardown: ${problem}`);
    return { ...restored, teardownProblem: problem };
  }

  /** `127.0.0.1:6379, db 0, which holds 1,234 keys`; without what cannot be known soon. */
  async #place(): Promise<string> {
    const { plan, found } = this.#options;
    // An address that is given twice gets two connections, and is one place.
    const [first = `the ${plan.driver} store`, ...others] = new Set(plan.endpoints.map(formatEndpoint));
    const where = others.length > 2 ? `${first} and ${others.length} others` : [first, ...others].join(', ');
    // The driver's table says nothing about the tables of statements.
    if (isSqlDialect(found.driver.takesCommands) && hasOnlyCommands(plan)) return where;
    let isOpen = false;
    const asked = this.#use(async (store) => {
      isOpen = true;
      return { place: store.place, keys: await store.countKeys?.() };
    });
    const answer = await inTime(
      asked.catch(() => null),
      countMsMax,
    );
    // A store that refuses the load, too, gets no write: then its refusal is all that is said.
    if (answer === null && !isOpen) await this.#openLoad();
    const { place, keys } = answer ?? {};
    const verb = others.length > 0 && place === undefined ? 'hold' : 'holds';
    const holds =
      keys === undefined ? '' : `, which ${verb} ${formatCount(keys)} ${keys === 1 ? 'key' : 'keys'}`;
    return `${where}${place === undefined ? '' : `, ${place}`}${holds}`;
  }

  async #claimPrefix(prefix: string): Promise<void> {
    const found = await this.#findKeys(prefix).catch((error: unknown) => {
      throw error instanceof ConfigurationError ? error : new StoreDataError(reasonOf(error));
    });
    if (found === undefined || this.#options.signal.aborted) return;
    if (found.length > 0) {
      const names = found.map((name) => oneLine(name, 100)).join(', ');
      const message = `would delete keys that are not of this run, such as ${names}; choose a --key-prefix that nothing uses, or remove --clean-up`;
      throw new ConfigurationError([{ path: 'cleanUp', message }]);
    }
    this.#ownsPrefix = true;
  }

  /** Names of keys that the clean-up would delete; undefined when it was interrupted. */
  async #findKeys(prefix: string): Promise<readonly string[] | undefined> {
    const { signal, note, found } = this.#options;
    const looking = this.#use(async (store) =>
      canListKeys(store) ? store.findKeys(Buffer.from(prefix)) : 'one by one',
    );
    const slow = `Looking for keys that begin with ${prefix} ...`;
    const listed = await notedWhenSlow(unlessAborted(looking, signal), slow, note);
    if (listed !== 'one by one') return listed?.map((key) => key.toString('utf8'));
    this.#keys = new KeyByKey(this.#context, found.driver);
    const first = await notedWhenSlow(
      this.#keys.find(),
      `Looking whether ${formatCount(this.#keys.count)} keys exist ...`,
      note,
    );
    return first === undefined ? [] : [first];
  }

  async #deleteKeys(prefix: string): Promise<NonNullable<Results['cleanUp']>> {
    const { signal, note } = this.#options;
    const leave = signal.aborted ? ' (press Ctrl-C again to leave them)' : '';
    note(`Deleting the keys that begin with ${prefix}${leave} ...`);
    let failedMs: number | undefined;
    for (let pauseMs = deletePauseMs; ; pauseMs *= 2) {
      try {
        // Of a prefix, keys that a failed attempt has deleted are not counted.
        const deleted = await (this.#keys?.delete() ??
          this.#use(async (store) => store.deleteKeys!(Buffer.from(prefix))));
        return { keyPrefix: prefix, deleted, problem: null };
      } catch (error) {
        failedMs ??= performance.now();
        const leftMs = failedMs + deleteMsMax - performance.now();
        if (leftMs <= 0)
          return { keyPrefix: prefix, deleted: this.#keys?.deleted ?? 0, problem: reasonOf(error) };
        await new Promise((resolve) => setTimeout(resolve, Math.min(pauseMs, leftMs)));
      }
    }
  }

  /** Rejects when the store does not take a command of the load: before its records are put, and not behind them. */
  async #checkCommands(): Promise<void> {
    const { operations, preload } = this.#options.plan;
    if (preload === undefined || operations.every(({ command }) => command === undefined)) return;
    await this.#openLoad();
  }

  /** Opens the driver for the load, and runs nothing; rejects with the driver's refusal. */
  async #openLoad(): Promise<void> {
    const nothing = { operationsMax: 0, concurrentWorkers: 1, threads: 1, verify: undefined };
    await runUnmeasured(this.#context, { operations: this.#options.plan.operations, ...nothing });
  }

  /** The reason of the first command that fails. */
  async #runCommands(commands: readonly PlannedCommand[], signal: AbortSignal): Promise<string | undefined> {
    const { plan } = this.#options;
    const texts = commands.map(({ written = '' }) => withoutSecretWords(written));
    const done = await runUnmeasured(
      { ...this.#context, signal },
      {
        operations: commands.map((command, index) => ({ name: String(index), weight: 1, command })),
        order: 'sequence',
        operationsMax: commands.length,
        concurrentWorkers: 1,
        threads: 1,
        verify: undefined,
        timeoutMs: Math.max(plan.timeoutMs, commandMsMin),
      },
    );
    const failure = done?.failure;
    return (
      failure && `the command "${oneLine(texts[Number(failure.operation)]!)}" failed (${failure.reason})`
    );
  }

  async #use<T>(use: (maintenance: StoreMaintenance) => Promise<T>): Promise<T> {
    const { plan, found } = this.#options;
    const { timeoutMs, concurrentWorkers, driverOptions: settings } = plan;
    // The keys of an address that is given twice count once.
    const endpoints = [...new Map(plan.endpoints.map((one) => [formatEndpoint(one), one])).values()];
    const maintenance = await found.driver.openMaintenance?.({
      ...{ endpoints, timeoutMs, concurrentWorkers, settings },
      connections: 'shared',
    });
    if (maintenance === undefined) return use({ close: () => {} });
    try {
      return await use(maintenance);
    } finally {
      await maintenance.close();
    }
  }
}

function hasOnlyCommands({ operations, preload }: LoadContext['plan']): boolean {
  return [...operations, ...(preload === undefined ? [] : [preload])].every(
    ({ command }) => command !== undefined,
  );
}

function canListKeys(store: StoreMaintenance): store is StoreMaintenance & ListingStore {
  return store.findKeys !== undefined && store.deleteKeys !== undefined;
}

async function notedWhenSlow<T>(work: Promise<T>, line: string, note: StoreDataOptions['note']): Promise<T> {
  const timer = setTimeout(() => note(line), countMsMax);
  return work.finally(() => clearTimeout(timer));
}

function reasonOf(error: unknown): string {
  return oneLine(error instanceof Error ? error.message : String(error));
}

/** Undefined when it takes longer. */
async function inTime<T>(promise: Promise<T>, ms: number): Promise<T | undefined> {
  return unlessAborted(promise, AbortSignal.timeout(ms));
}

async function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T | undefined> {
  let forget = (): void => {};
  const aborted = new Promise<undefined>((resolve) => {
    const onAbort = (): void => resolve(undefined);
    forget = () => signal.removeEventListener('abort', onAbort);
    if (signal.aborted) onAbort();
    else signal.addEventListener('abort', onAbort, { once: true });
  });
  promise.catch(() => {});
  return Promise.race([promise, aborted]).finally(forget);
}
