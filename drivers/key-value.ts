// Drivers from functions on the bytes of a key, one for each operation; etcd, dynamodb and sqlite are made so.
// Here stands what they share: keys drawn and encoded, own puts remembered, `driverOptions` checked. A worker has one
// connection, to one endpoint. No operation is retried here: retries are the load generator's.
import type { z } from 'zod';
import type {
  DrawValue,
  Driver,
  DriverOptions,
  Outcome,
  Session,
  StoreMaintenance,
  WorkerOptions,
} from '../bench/driver.js';

/**
 * Does one operation on one key. `drawValue` gives the value to put, or another argument that the operation takes. A store
 * that needs no waiting returns the outcome itself, which costs less than a promise.
 */
type KeyValueOperation = (key: Buffer, drawValue: DrawValue) => Outcome | Promise<Outcome>;

/** One worker's connection to a store. */
export interface KeyValueStore {
  /** By name: all that the driver lists, but for `get_own_puts`, which is a `get`. */
  readonly operations: Readonly<Record<string, KeyValueOperation>>;
  /** What the store holds, and its keys by prefix. */
  readonly maintenance?: Omit<StoreMaintenance, 'close'> | undefined;
  close(): Promise<void>;
}

interface KeyValueDriver extends Omit<Driver, 'open' | 'openTicketed' | 'openMaintenance'> {
  readonly operations: readonly string[];
  /** Connects worker `workerId` (1 to N); throws an error of one sentence where that fails. */
  connect(workerId: number, options: DriverOptions): KeyValueStore | Promise<KeyValueStore>;
}

/** The driver; it refuses to open when it lists an operation that its store does not implement. */
export function keyValueDriver({ connect, ...driver }: KeyValueDriver): Driver {
  return {
    ...driver,
    async openMaintenance(options) {
      const store = await connect(1, options);
      return { ...store.maintenance, close: () => store.close() };
    },
    async open(workerId, options) {
      const store = await connect(workerId, options);
      try {
        for (const name of driver.operations) implementation(name, driver.name, store);
      } catch (error) {
        await store.close();
        throw error;
      }
      return openSession(driver.name, store, options.ownPuts);
    },
  };
}

function openSession(driver: string, store: KeyValueStore, ownPuts: WorkerOptions['ownPuts']): Session {
  return {
    run(operation, drawKey, drawValue) {
      const run = implementation(operation, driver, store);
      if (operation === 'get_own_puts') {
        const own = ownPuts.pick();
        return own === undefined
          ? { kind: 'silent' }
          : after(run(Buffer.from(String(own)), drawValue), ownPutMustBeThere);
      }
      const drawn = drawKey();
      if (typeof drawn !== 'number') return run(drawn, drawValue);
      const ended = run(Buffer.from(String(drawn)), drawValue);
      if (operation !== 'put') return ended;
      return after(ended, (outcome) => {
        if (outcome.kind === 'ok') ownPuts.add(drawn);
        return outcome;
      });
    },
    close: () => store.close(),
  };
}

function after(
  ended: Outcome | Promise<Outcome>,
  next: (outcome: Outcome) => Outcome,
): Outcome | Promise<Outcome> {
  return ended instanceof Promise ? ended.then(next) : next(ended);
}

function ownPutMustBeThere(found: Outcome): Outcome {
  return found.kind === 'missing' ? { kind: 'failed', code: 'own_put_missing', definite: true } : found;
}

function implementation(operation: string, driver: string, { operations }: KeyValueStore): KeyValueOperation {
  const name = operation === 'get_own_puts' ? 'get' : operation;
  if (Object.hasOwn(operations, name)) return operations[name]!;
  const known = Object.keys(operations).join(', ');
  throw new Error(`driver ${driver} does not implement operation "${operation}"; it implements ${known}`);
}

/** The endpoint of a worker: worker i has endpoint i modulo their number, as in basho_bench. */
export function endpointOf(
  workerId: number,
  { endpoints }: DriverOptions,
): DriverOptions['endpoints'][number] {
  return endpoints[(workerId - 1) % endpoints.length]!;
}

/** How long a worker waits after it could not connect, so that it does not try thousands of times a second. */
const reconnectPauseMs = 20;

export async function pauseBeforeReconnect(): Promise<void> {
  await new Promise<void>((resolve) => setTimeout(resolve, reconnectPauseMs));
}

const createTries = 50;
const createPauseMs = 100;

/**
 * Makes what a run needs in a store, such as a bucket: worker 1 creates it where it is missing, so that people read of it
 * once, and the others wait for that.
 */
export async function createOnce(
  workerId: number,
  exists: () => Promise<boolean>,
  create: () => Promise<void>,
): Promise<void> {
  for (let tries = 0; !(await exists()); tries++) {
    if (workerId === 1 || tries === createTries) return create();
    await new Promise<void>((resolve) => setTimeout(resolve, createPauseMs));
  }
}

/** The number of records that a `scan` reads: its value in digits, as `uniform_int` draws it, or else 100. */
export function scanLength(value: Buffer): number {
  const count = Number(value.toString('latin1', 0, 10));
  return Number.isSafeInteger(count) && count > 0 ? count : 100;
}

/** `driverOptions`, checked; throws an error of one sentence that names each mistake and the settings that there are. */
export function readSettings<T extends z.ZodObject>(
  driver: string,
  schema: T,
  { settings }: DriverOptions,
): z.output<T> {
  const parsed = schema.safeParse(settings);
  if (parsed.success) return parsed.data;
  const wrong = parsed.error.issues.map(({ path, message }) => [...path, message].join(': '));
  const known = Object.keys(schema.shape).join(', ');
  throw new Error(`driverOptions of driver ${driver}: ${wrong.join('; ')}. It takes: ${known}`);
}

/** Keys that a refusal may name; see `findKeys`. */
export const foundKeysMax = 3;

/** The first key, in the order of bytes, behind all that begin with `prefix`; undefined when there is none. */
export function endOfPrefix(prefix: Buffer): Buffer | undefined {
  const last = prefix.findLastIndex((byte) => byte < 0xff);
  if (last < 0) return undefined;
  const end = Buffer.from(prefix.subarray(0, last + 1));
  end[last]!++;
  return end;
}

/** Imports a client that is installed beside rkv, for example `mysql2@3`; rejects with an error that says how to install it. */
export async function importPackage<T>(driver: string, wanted: string): Promise<T> {
  const name = wanted.replace(/(?<=.)@.*$/, '');
  try {
    return (await import(name)) as T;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const reason = code === 'ERR_MODULE_NOT_FOUND' ? '' : ` (${message.split('\n')[0]})`;
    throw new Error(
      `the ${driver} driver needs the package ${name} beside rkv${reason}; run npm install -D ${wanted}`,
    );
  }
}
