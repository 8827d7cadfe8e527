import { spawn, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { prepareRun } from '../../run/prepare-run.js';
import { tightPinning } from '../../stores/pin-cores.js';
import type { StartedStore } from '../../stores/started-store.js';
import { inProcessPinning, pinStores } from './pin-pair.js';

const canPin = tightPinning(1) !== undefined && spawnSync('taskset', ['-V']).status === 0;

function idleStore(lacksCores = true): StartedStore {
  const child = spawn('sleep', ['600'], { stdio: 'ignore' });
  onTestFinished(() => void child.kill());
  return { lacksCores, pids: () => [child.pid!] } as StartedStore;
}

const allowed = (store: StartedStore) =>
  /^Cpus_allowed_list:\s*(\S+)/m.exec(readFileSync(`/proc/${store.pids()[0]}/status`, 'latin1'))![1];

test.runIf(canPin)('the stores of a pair are pinned together or not at all', () => {
  const [store, other] = [idleStore(), idleStore()];
  const before = allowed(store);
  const beside = (second: StartedStore | undefined, usedCores = 1) =>
    pinStores(
      [
        { store, usedCores: 1 },
        { store: second, usedCores },
      ],
      1,
    );
  expect([beside(other, 1000), beside(undefined), beside(idleStore(false))]).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
  expect([allowed(store), store.pinning]).toEqual([before, undefined]);

  expect(beside(other)).toEqual(tightPinning(1));
  expect(allowed(store)).not.toBe(before);
  expect([allowed(other), other.pinning]).toEqual([allowed(store), tightPinning(1)]);
});

test.runIf(canPin)('in-process stores share their cores, unless pinning is off', async () => {
  const pinningOf = async (flags: object) => inProcessPinning([await prepareRun(undefined, flags)]);
  expect(await pinningOf({ driver: 'memory' })).toEqual(tightPinning(1));
  expect(await pinningOf({ driver: 'memory', pin: false })).toBeUndefined();
  expect(await pinningOf({ driver: 'redis' })).toBeUndefined();
});
