import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { withFolder } from '../testing/run-rkv.js';
import { FaultRunner, type Undo } from './fault-runner.js';
import { performCommand } from './perform-command.js';
import type { CommandFault, PlannedFault } from './planned-fault.js';

type Perform = (fault: PlannedFault) => Promise<Undo | undefined>;

function fault(atMs: number, more: Partial<PlannedFault>): PlannedFault {
  return { atMs, label: `${more.kind} at ${atMs}`, nodes: [], durationMs: null, ...more } as PlannedFault;
}

/** Starts a runner, and returns it with the log of its actions. */
function begin(faults: PlannedFault[], perform: Perform) {
  const notes: string[] = [];
  const runner = new FaultRunner({
    faults,
    actions: { perform },
    nodes: { count: () => 3, waitMsMax: 0 },
    note: (line) => notes.push(line),
  });
  runner.begin(performance.now());
  return { runner, notes };
}

async function until(condition: () => boolean): Promise<void> {
  const endMs = performance.now() + 30_000;
  while (!condition()) {
    if (performance.now() > endMs) throw new Error('timed out');
    await new Promise((resolve) => setTimeout(resolve, 2));
  }
}

describe('the fault runner', () => {
  test('injects each fault on time and undoes it after its duration', async () => {
    const done: string[] = [];
    const { runner } = begin(
      [fault(1, { kind: 'pause', durationMs: 5 }), fault(2, { kind: 'restart' })],
      async ({ kind }) => {
        done.push(kind);
        return kind === 'pause' ? async () => void done.push('undone') : undefined;
      },
    );
    await until(() => done.includes('undone') && done.includes('restart'));
    const outcomes = await runner.end();
    expect(outcomes.map(({ state }) => state)).toEqual(['done', 'done']);
    for (const {
      fromMs,
      toMs,
      fault: { atMs },
    } of outcomes) {
      expect(fromMs).toBeGreaterThanOrEqual(atMs - 2);
      expect(toMs).toBeGreaterThanOrEqual(fromMs);
    }
  });

  test('undoes active faults at the end, and starts no more', async () => {
    const done: string[] = [];
    const { runner } = begin(
      [fault(1, { kind: 'pause', durationMs: 3_600_000 }), fault(3_600_000, { kind: 'restart' })],
      async ({ kind }) => {
        done.push(kind);
        return async () => void done.push('undone');
      },
    );
    await until(() => done.length === 1);
    const outcomes = await runner.end();
    expect(done).toEqual(['pause', 'undone']);
    expect(outcomes.map(({ state }) => state)).toEqual(['cut-short', 'not-begun']);
    expect(await runner.end()).toBe(outcomes);
  });

  test('reports a failed fault and continues with the others', async () => {
    const { runner, notes } = begin(
      [fault(1, { kind: 'kill' }), fault(2, { kind: 'restart' })],
      async ({ kind }) => {
        if (kind === 'kill') throw new Error('no such process');
        return undefined;
      },
    );
    await until(() => notes.length === 3);
    const [first, second] = await runner.end();
    expect(first).toMatchObject({ state: 'failed', message: 'no such process' });
    expect(second).toMatchObject({ state: 'done' });
    expect(notes).toContain('The fault "kill at 1" failed: no such process');
  });

  test('serializes joins and leaves, but no other faults', async () => {
    const order: string[] = [];
    let joined: () => void = () => {};
    const { runner } = begin(
      [fault(1, { kind: 'join' }), fault(2, { kind: 'leave' }), fault(3, { kind: 'restart' })],
      async ({ kind }) => {
        order.push(kind);
        if (kind === 'join')
          await new Promise<void>((resolve) => {
            joined = resolve;
          });
        return undefined;
      },
    );
    await until(() => order.includes('restart'));
    expect(order).toEqual(['join', 'restart']);
    joined();
    await until(() => order.includes('leave'));
    expect((await runner.end()).map(({ state }) => state)).toEqual(['done', 'done', 'done']);
  });

  test('injects a fault that is added during the run, and reports each change', async () => {
    const changes: string[] = [];
    const runner = new FaultRunner({
      faults: [],
      nodes: { count: () => 3, waitMsMax: 0 },
      actions: { perform: async () => async () => {} },
      note: () => {},
      onChange: ([added]) => changes.push(`${added?.state} ${added?.undoneFromMs !== null}`),
    });
    runner.begin(performance.now());
    runner.add(fault(0, { kind: 'kill', durationMs: 1 }));
    await until(() => changes.length === 3);
    expect(changes).toEqual(['cut-short false', 'cut-short true', 'done true']);
    const [added] = await runner.end();
    expect(added!.toMs).toBeGreaterThanOrEqual(added!.undoneFromMs!);
    runner.add(fault(0, { kind: 'kill' }));
    expect(await runner.end()).toHaveLength(1);
  });

  test('a kill without a duration lasts until the end', async () => {
    const done: string[] = [];
    const { runner } = begin([fault(1, { kind: 'kill' })], async ({ kind }) => {
      done.push(kind);
      return undefined;
    });
    await until(() => done.length === 1);
    expect(await runner.end()).toMatchObject([{ state: 'done', toMs: null }]);
  });
});

test('a command’s password is redacted from its output file and its error', async () => {
  await withFolder(async (folder) => {
    const command = ['false', '--password', 'hunter2 pw'];
    const planned = fault(0, { kind: 'command', command, undo: command, timeoutMs: 30_000 }) as CommandFault;
    await expect(performCommand(planned, 1, folder)).rejects.toThrow('"false --password (not kept)" ended');
    expect(readFileSync(join(folder, 'fault-1.txt'), 'utf8')).not.toMatch(/hunter2|pw/);
  });
});
