// The vitest suites that a driver should pass, published as `rkv/conformance`. `driverConformance` runs operations one at a
// time on a single worker and checks each outcome. `driverLedger` runs a real load and compares counts with the store.
import { expect, test } from 'vitest';
import {
  type AtomicOperation,
  type Driver,
  type DriverOptions,
  type Outcome,
  type TicketedContext,
  type TicketedOperation,
  ticketFailed,
  ticketMismatch,
  ticketMissing,
  ticketOk,
} from '../bench/config/driver.js';

export { driverLedger, type LedgerOptions, type StoreCounts } from './conformance/ledger.js';

export interface ConformanceOptions {
  /** Returns the store's addresses, once per test. If it is omitted, the driver gets no endpoints. */
  endpoints?: () => DriverOptions['endpoints'];
  /** The driver's own settings, as under `driverOptions` in a configuration. */
  settings?: DriverOptions['settings'];
  /** A reason to skip the tests, for example a store that is not installed. */
  skip?: string | undefined;
}

/**
 * Defines the conformance tests for a driver. Call it at the top level of a test file or inside a `describe`. The tests
 * write and delete the integer keys 900,001 to 900,008, so use a store whose data may change.
 *
 * @example
 * driverConformance('my store', myDriver, { endpoints: () => [{ host: '127.0.0.1', port: 7000 }] });
 */
export function driverConformance(name: string, driver: Driver, options: ConformanceOptions = {}): void {
  const operations = driver.operations ?? ['get', 'put'];
  // A test is defined only if the driver has the operations that it needs.
  const check = (
    title: string,
    needs: readonly string[],
    body: (run: Run, cas: Cas) => Promise<void>,
    settings = options.settings,
  ): void => {
    const has = (one: string): boolean =>
      one === 'cas' || one === 'incr'
        ? driver.atomicOperations?.includes(one) === true
        : operations.includes(one);
    if (!needs.every(has)) return;
    const reason = options.skip === undefined ? '' : ` (skipped: ${options.skip})`;
    test.skipIf(options.skip !== undefined)(`${name} ${title}${reason}`, async () => {
      const { run, cas, close } = await openDriver(driver, options.endpoints?.() ?? [], settings);
      try {
        await body(run, cas);
      } finally {
        await close();
      }
    });
  };

  check('finds no value under a key that was never put', ['get'], async (run) => {
    expect(await run('get', 900_001)).toMatchObject({ kind: 'missing' });
  });

  check('finds what was put, under that key and no other', ['get', 'put'], async (run) => {
    expect(await run('put', 900_002, Buffer.from('one'))).toMatchObject({ kind: 'ok' });
    expect(await run('get', 900_002)).toMatchObject({ kind: 'ok' });
    expect(await run('get', 900_003)).toMatchObject({ kind: 'missing' });
  });

  check('stores empty, binary and large values', ['get', 'put'], async (run) => {
    for (const value of [Buffer.alloc(0), Buffer.from([0, 13, 10, 36, 255]), Buffer.alloc(300_000, 7)]) {
      expect(await run('put', 900_004, value)).toMatchObject({ kind: 'ok' });
      expect(await run('get', 900_004)).toMatchObject({ kind: 'ok' });
    }
  });

  if (driver.handsOverReads !== false) {
    check('returns the value that it read, byte for byte', ['get', 'put'], async (run) => {
      for (const value of [Buffer.from([1, 0, 13, 10, 255]), Buffer.alloc(70_000, 9)]) {
        await run('put', 900_006, value);
        const outcome = await run('get', 900_006);
        expect(outcome).toMatchObject({ kind: 'ok' });
        if (outcome.kind === 'ok') expect(outcome.value?.equals(value)).toBe(true);
      }
    });
  }

  check('finds nothing after a delete, which may be repeated', ['get', 'put', 'delete'], async (run) => {
    await run('put', 900_005, Buffer.from('x'));
    expect(await run('delete', 900_005)).toMatchObject({ kind: 'ok' });
    expect(await run('get', 900_005)).toMatchObject({ kind: 'missing' });
    expect(await run('delete', 900_005)).toMatchObject({ kind: 'ok' });
  });

  check('writes with cas only if the key is unchanged', ['cas', 'put', 'delete'], checkCas);
  check('counts from 0 with incr', ['incr', 'delete'], checkIncr);

  const scanIndex = driver.scanIndexKey;
  const withIndex = { ...options.settings, ...(scanIndex !== undefined && { scanIndex }) };
  check(
    'has an outcome for each operation that it lists',
    [],
    (run) => checkEach(run, operations),
    withIndex,
  );
}

async function checkEach(run: Run, operations: readonly string[]): Promise<void> {
  for (const operation of operations) {
    const { kind } = await run(operation, 900_002, Buffer.from('1'));
    expect({ operation, kind }).toEqual({
      operation,
      kind: expect.stringMatching(/^(ok|missing|failed|silent)$/),
    });
  }
}

async function checkCas(run: Run, cas: Cas): Promise<void> {
  const key = 900_007;
  const [one, two] = [Buffer.from([1, 0, 255]), Buffer.from([1, 0, 254])];
  const holds = async (value: Buffer): Promise<void> =>
    expect(await run('get', key)).toMatchObject({ value });
  await run('delete', key);
  expect(await cas(key, one, () => run('put', key, two))).toMatchObject({ kind: 'mismatch' });
  await holds(two);
  expect(await cas(key, two, () => run('put', key, one))).toMatchObject({ kind: 'mismatch' });
  await holds(one);
  expect(await cas(key, two, () => run('delete', key))).toMatchObject({
    kind: expect.stringMatching(/^mis(match|sing)$/),
  });
  expect(await run('get', key)).toMatchObject({ kind: 'missing' });
  for (const value of [one, two, two, Buffer.alloc(0), one]) {
    expect(await cas(key, value)).toMatchObject({ kind: 'ok' });
    await holds(value);
  }
}

async function checkIncr(run: Run): Promise<void> {
  await run('delete', 900_008);
  for (let count = 1; count <= 11; count++) expect(await run('incr', 900_008)).toMatchObject({ kind: 'ok' });
  expect(await run('get', 900_008)).toMatchObject({ value: Buffer.from('11') });
}

/** Runs the read of a `cas`, then `meanwhile`, and then the conditional write, whose outcome it returns. */
type Cas = (key: number | Buffer, value: Buffer, meanwhile?: () => Promise<unknown>) => Promise<Outcome>;

/** Runs one operation on an integer or binary key. The driver receives `value` as the generated value. */
type Run = (operation: string, key: number | Buffer, value?: Buffer) => Promise<Outcome>;

interface OpenDriver {
  run: Run;
  cas: Cas;
  close(): Promise<void>;
}

/**
 * Opens a driver for one worker, as a load thread does, so that a test can run single operations.
 *
 * @example
 * const { run, close } = await openDriver(myDriver, [{ host: '127.0.0.1', port: 7000 }]);
 * expect(await run('put', 1, Buffer.from('one'))).toEqual({ kind: 'ok' });
 * await close();
 */
export async function openDriver(
  driver: Driver,
  endpoints: DriverOptions['endpoints'],
  settings: DriverOptions['settings'] = {},
): Promise<OpenDriver> {
  const options: DriverOptions = {
    endpoints,
    connections: 'shared',
    timeoutMs: 5000,
    concurrentWorkers: 1,
    settings,
  };
  if (driver.openTicketed !== undefined) return openTicketed(driver, options);
  const own: number[] = [];
  const ownPuts = { add: (key: number) => void own.push(key), pick: () => own[0] };
  const session = await driver.open!(1, { ...options, ownPuts });
  const run = async (
    operation: string,
    key: number | Buffer,
    value: Buffer = Buffer.alloc(0),
    expected?: Buffer | null,
  ) =>
    session.run(
      operation,
      () => key,
      () => value,
      expected,
    );
  return {
    run,
    async cas(key, value, meanwhile) {
      const read = await run('get', key);
      await meanwhile?.();
      return run('cas', key, value, read.kind === 'ok' ? read.value : null);
    },
    close: async () => session.close?.(),
  };
}

async function openTicketed(driver: Driver, options: DriverOptions): Promise<OpenDriver> {
  const operations = ticketedOperationsOf(driver);
  const failures: { code: string; definite: boolean; message: string }[] = [];
  const slots = () => ({ buffers: [Buffer.alloc(0)], start: new Int32Array(1), end: new Int32Array(1) });
  let settle: (outcome: Outcome) => void = () => {};
  let seen: Buffer | undefined;
  const context: TicketedContext = {
    options,
    workers: 1,
    operations,
    keys: slots(),
    values: slots(),
    expected: slots(),
    keyIntegers: new Float64Array(1),
    failure: (code, definite, message) => ticketFailed + failures.push({ code, definite, message }) - 1,
    observe: (_ticket, source, start, end) => {
      seen = Buffer.from(source.subarray(start, end));
    },
    arrived: () => {},
    settled: () => {},
    complete: (_ticket, result) => {
      if (result === ticketOk) settle(seen === undefined ? { kind: 'ok' } : { kind: 'ok', value: seen });
      else if (result === ticketMissing) settle({ kind: 'missing' });
      else if (result === ticketMismatch) settle({ kind: 'mismatch' });
      else settle({ kind: 'failed', ...failures[result - ticketFailed]! });
    },
  };
  const session = await driver.openTicketed!(context);
  const run: Run = (operation, key, value = Buffer.alloc(0)) =>
    new Promise((resolve) => {
      settle = resolve;
      seen = undefined;
      fill(context.keys, typeof key === 'number' ? Buffer.from(String(key)) : key);
      fill(context.values, value);
      context.keyIntegers[0] = typeof key === 'number' ? key : -1;
      session.submit(
        0,
        operations.findIndex(({ name, atomic = name }) => atomic === operation),
      );
      session.flush();
    });
  const cas: Cas = async (key, value, meanwhile) => {
    const read = await run('cas-read', key);
    await meanwhile?.();
    if (read.kind === 'ok') fill(context.expected!, read.value!);
    const outcome = await run(read.kind === 'ok' ? 'cas-replace' : 'cas-create', key, value);
    return outcome.kind === 'missing' ? { kind: 'mismatch' } : outcome;
  };
  return { run, cas, close: () => session.close() };
}

function ticketedOperationsOf({
  operations = ['get', 'put', 'delete'],
  atomicOperations = [],
}: Driver): TicketedOperation[] {
  const atomic: Record<AtomicOperation, TicketedOperation[]> = {
    cas: [
      { name: 'get', kind: 'get', atomic: 'cas-read' },
      { name: 'cas', kind: 'put', atomic: 'cas-replace' },
      { name: 'cas', kind: 'put', atomic: 'cas-create' },
    ],
    incr: [{ name: 'incr', kind: 'get', atomic: 'incr' }],
  };
  return [
    ...operations.map(
      (name): TicketedOperation => ({ name, kind: name === 'put' || name === 'delete' ? name : 'get' }),
    ),
    ...atomicOperations.flatMap((name) => atomic[name]),
  ];
}

function fill(slots: TicketedContext['keys'], bytes: Buffer): void {
  slots.buffers[0] = bytes;
  slots.end[0] = bytes.length;
}
