import { expect, test } from 'vitest';
import {
  applyUpdate,
  type HeatColumn,
  heatColumnsMax,
  mergedHeat,
  type PageRun,
  type PageWindow,
} from './page-run.js';

const run: PageRun = {
  id: 'a',
  title: 'a',
  load: '',
  store: '',
  startedAt: '',
  operations: ['get'],
  phases: { warmUpSeconds: 0, measuredSeconds: null, coolDownSeconds: 0 },
  activity: 'running',
  windows: [],
  heat: [],
  annotations: [],
  violations: [],
  log: [],
  verdict: null,
  cluster: null,
  files: [],
};
const column = (at: number): HeatColumn => ({ from: at, to: at + 1, counts: [[at % 3, 1, 7, 2]] });
const window = (at: number): PageWindow => ({ from: at, to: at + 1, offered: null, operations: [] });

function countOf(columns: readonly HeatColumn[]): number {
  return columns
    .flatMap(({ counts }) => counts[0]!.filter((_, index) => index % 2 === 1))
    .reduce((a, b) => a + b, 0);
}

test('updates extend a run in the same way on every page', () => {
  const updates = [
    { kind: 'run', run },
    { kind: 'window', window: window(0), heat: column(0) },
    { kind: 'log', line: { seconds: 1, text: 'kill' } },
    { kind: 'change', change: { activity: 'ended' } },
  ] as const;
  const whole = updates.reduce<PageRun | undefined>(applyUpdate, undefined);
  expect(whole).toMatchObject({ activity: 'ended', windows: [{ to: 1 }], log: [{ text: 'kill' }] });
  expect(applyUpdate(undefined, updates[1])).toBeUndefined();
});

test('a long run keeps all of its latencies in fewer columns', () => {
  const columns = Array.from({ length: 3 * heatColumnsMax + 1 }, (_, at) => column(at));
  const merged = mergedHeat(columns);
  expect(merged.length).toBeLessThanOrEqual(heatColumnsMax);
  expect(countOf(merged)).toBe(countOf(columns));
  expect([merged[0]!.from, merged.at(-1)!.to]).toEqual([0, columns.length]);
  for (const [index, { to }] of merged.slice(0, -1).entries()) expect(merged[index + 1]!.from).toBe(to);
});
