import { expect, test } from 'vitest';
import type { Outcome, Session, WorkerOptions } from '../../bench/config/driver.js';
import { type PortedResult, portedDriver } from './ported-driver.js';

const options = {} as WorkerOptions;
const draw = (): number => 7;
const drawValue = (): Buffer => Buffer.from('value');

async function ported(run: (state: number) => unknown): Promise<{ session: Session; ended: unknown[] }> {
  const ended: unknown[] = [];
  const driver = portedDriver<number>({
    name: 'ported',
    new: (id) => ['ok', id * 100],
    run: async (operation, keyGenerator, valueGenerator, state) => {
      expect([operation, keyGenerator(), String(valueGenerator())]).toEqual(['get', 7, 'value']);
      return run(state) as PortedResult<number>;
    },
    terminate: (reason, state) => ended.push([reason, state]),
  });
  return { session: await driver.open!(1, options), ended };
}

test.each<[unknown, unknown]>([
  [['ok', 0], { kind: 'ok' }],
  [[['ok', 5], 0], { kind: 'ok', units: 5 }],
  [['ok', 250, 0], { kind: 'ok', elapsedUs: 250 }],
  [['silent', 0], { kind: 'silent' }],
  [[['silent', 5], 0], { kind: 'silent' }],
  [['error', 'timeout', 0], { kind: 'failed', code: 'timeout', message: 'timeout' }],
  [['error', { status: 500 }], { kind: 'failed', code: '{"status":500}', message: '{"status":500}' }],
  [['stop', 'empty_keygen'], { kind: 'stop' }],
  [['abort', 'disk full'], { kind: 'abort', reason: 'disk full' }],
  [
    ['okay', 0],
    ['okay', 0],
  ],
  ['ok', 'ok'],
])('maps %j to %j, whether returned or thrown', async (returned, outcome) => {
  const { session } = await ported(() => returned);
  expect(await session.run('get', draw, drawValue)).toEqual(outcome);
  if (!Array.isArray(returned)) return;
  const throwing = await ported(() => {
    throw returned;
  });
  expect(await throwing.session.run('get', draw, drawValue)).toEqual(outcome);
});

test('passes the state from one operation to the next, and recreates it after a crash', async () => {
  const states: number[] = [];
  const { session, ended } = await ported((state) => {
    states.push(state);
    if (states.length === 3) throw new Error('boom');
    return states.length === 2 ? ['error', 'kept'] : ['ok', state + 1];
  });
  const run = async (): Promise<Outcome> => session.run('get', draw, drawValue);
  await run();
  await run();
  await expect(run()).rejects.toThrow('boom');
  await run();
  await session.close?.();
  expect(states).toEqual([100, 101, 101, 100]);
  expect(ended).toEqual([
    [new Error('boom'), 101],
    ['normal', 101],
  ]);
});

test('rejects an invalid result from initialization', async () => {
  const driver = portedDriver({ name: 'none', new: () => ['error'] as never, run: () => ['ok', 0] });
  await expect(async () => driver.open!(3, options)).rejects.toThrow('new(3) returned ["error"]');
});

test('settings functions become defaults, and a setting that is not a function is rejected', () => {
  const base = { name: 'ported', new: () => ['ok', 0] as const, run: () => ['ok', 0] as const };
  const driver = portedDriver<number>({
    ...base,
    concurrent_workers: () => ['ok', 5],
    operations: () => ['ok', [['put', 2]]],
    shutdown_on_error: () => true,
  });
  expect(driver.defaults).toEqual({ concurrentWorkers: 5, operations: [['put', 2]], shutdownOnError: true });
  expect(driver.operations).toBeUndefined();
  expect(portedDriver<number>({ ...base, operations: ['get'] }).operations).toEqual(['get']);
  expect(() => portedDriver<number>({ ...base, duration: 5 as never })).toThrow('must be a function');
});
