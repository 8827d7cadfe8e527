// Runs suites from planning to the report on made-up pairs.
import { expect, test } from 'vitest';
import type { Results } from '../../../results/schema.js';
import { type SuiteReport, suiteReportSchema } from '../../../results/suite.js';
import { effect, flaw, slowedDown } from '../../judge/flaw.js';
import { Xoshiro128 } from '../../statistics/random/index.js';
import { normal, type RunShape, syntheticRun } from '../compare/testing/synthetic-runs.js';
import type { SlicedRun } from '../paired/sliced-side.js';
import { concludeSuite } from './conclude-suite.js';
import { measureSuite } from './measure-suite.js';
import { planSuite } from './plan-suite.js';
import { suiteMarkdown, suiteText } from './render-suite.js';

interface Behaviour extends RunShape {
  cpu?: number;
  longRate?: number;
  outside?: number;
  /** The CPU usage of the store's busiest thread. */
  thread?: number;
  error?: string;
  verdict?: Results['verdict'];
  /** The number of visits in which no operation ends. */
  emptyVisits?: number;
}

const { loads } = await planSuite({
  suite: 'redis',
  load: ['get', 'set'],
  store: ['old=redis://127.0.0.1:1', 'new=redis://127.0.0.1:2'],
});

function runOf(behaviour: Behaviour, isLong: boolean, random: Xoshiro128): SlicedRun {
  const { cpu = 1, rate = 1000, longRate = rate, outside = 0, error, verdict } = behaviour;
  const vary = (value: number): number => value * Math.exp(0.005 * normal(random));
  const store = { label: '', product: null, version: null, settings: {}, started: true, pinning: null };
  const at = (speed: number): Results =>
    syntheticRun(
      { ...behaviour, rate: vary(speed), ...(error && { ok: 0, failed: 500 }) },
      {
        store: { ...store, totals: { seconds: 1, cpuUs: vary(cpu * 1e5) } },
        errors: error ? [{ operation: 'get', code: 'ERR', definite: true, count: 500, example: error }] : [],
        ...(verdict && { verdict }),
      },
    );
  const results = at(rate);
  return {
    results,
    folder: '',
    short: results,
    long: isLong ? at(longRate) : undefined,
    outsideShare: outside,
    threadShare: behaviour.thread ?? 0.5,
  };
}

/** The sides behave as given in the load `get`, and are equal in `set`. */
async function reportOf(...sides: [Behaviour, Behaviour]): Promise<SuiteReport> {
  const random = new Xoshiro128([1, 2, 3]);
  const deadline = new AbortController();
  const rules = { confidence: 0.95, tolerance: 0.05, subject: 'stores', tests: 120 } as const;
  let visits = 0;
  const measured = await measureSuite(
    { note: () => {}, signal: deadline.signal },
    {
      loads,
      rules,
      hasDeadline: true,
      stores: {
        endPair: async () => (++visits > 16 ? deadline.abort() : undefined),
        needsRestart: () => false,
        visit: async ({ name }, { kind }) => {
          const now = sides.map((side) =>
            name === 'set' ? {} : visits < (side.emptyVisits ?? 0) ? { ok: 0 } : side,
          );
          const runs = now.map((side) => runOf(side, kind === 'long', random));
          return { kind: 'measured', runs, sliceMs: 5, longSliceMs: undefined };
        },
      },
    },
  );
  return suiteReportSchema.parse({
    ...rules,
    ...concludeSuite(measured, { ...rules, skipped: [], strict: true, isInterrupted: false }),
    suite: 'redis',
    sides: ['old', 'new'].map((label) => ({ label, version: null, started: true })),
    seconds: 1,
    repeat: 'rkv --load',
  });
}

const unknown = { error: "ERR unknown command 'GET'" };
const flawed = (...[code, details]: Parameters<typeof flaw>): Behaviour => ({
  verdict: { kind: 'UNSTABLE', reasons: [details.problem], flaws: [flaw(code, details)] },
});
const saturated = flawed('generator-saturated', { problem: 'busy', advice: '', effects: slowedDown() });
const spinning = { ...saturated, thread: 1 };
const missing = flawed('reads-missed', {
  problem: 'no hits',
  advice: '',
  effects: [effect(['store-cpu'], 'unknown')],
});

test.for<[string, Behaviour, Behaviour, string, number]>([
  ['equal sides', {}, {}, 'passed', 0],
  ['less CPU time', {}, { cpu: 0.8 }, 'better', 0],
  ['more CPU time', {}, { cpu: 1.2 }, 'worse', 4],
  ['CPU time at the tolerance', {}, { cpu: 1.05 }, 'undecided', 5],
  ['waiting with less CPU time', {}, { cpu: 0.8, rate: 900 }, 'worse', 4],
  ['a saturated generator', saturated, saturated, 'passed', 0],
  ['more CPU time behind a saturated generator', saturated, { ...saturated, cpu: 1.2 }, 'worse', 4],
  ['a spinning store behind a saturated generator', spinning, spinning, 'undecided', 5],
  [
    'a store that spins on a part of a core',
    { ...saturated, outside: 0.4 },
    { ...saturated, outside: 0.4 },
    'undecided',
    5,
  ],
  ['a store that starts to spin', saturated, { ...spinning, cpu: 2 }, 'worse', 4],
  ['a store that is busy with requests', { thread: 1 }, { thread: 1 }, 'passed', 0],
  ['reads that find nothing', missing, missing, 'undecided', 5],
  ['work that only long slices show', {}, { longRate: 700 }, 'undecided', 5],
  ['CPU time between the slices', {}, { outside: 0.3, cpu: 1.3 }, 'worse', 4],
  ['speed from returning less', {}, { cpu: 0.5, missing: 50_000 }, 'broken', 4],
  ['some errors', {}, { failed: 2000 }, 'broken', 4],
  ['a command that the baseline lacks', unknown, {}, 'skipped', 0],
  ['a command that both lack, after an empty trial', { ...unknown, emptyVisits: 2 }, unknown, 'skipped', 0],
  ['a command that the candidate rejects', {}, unknown, 'broken', 4],
  ['a baseline that is out of memory', { error: 'OOM' }, {}, 'undecided', 5],
  ['a candidate that never answers in time', {}, { emptyVisits: 99 }, 'undecided', 5],
])('%s', async ([, base, side, state, exitCode]) => {
  const report = await reportOf(base, side);
  expect(Object.fromEntries(report.loads.map((load) => [load.name, load.state]))).toEqual({
    get: state,
    set: 'passed',
  });
  expect(report.conclusion.exitCode).toBe(exitCode);
  expect(report.conclusion.headline).toMatch(report.conclusion.outcome.toUpperCase());
});

test('the report shows the worst load with its shape and its command, and folds the others', async () => {
  expect(suiteText(await reportOf({}, { cpu: 1.2 }))).toMatch(
    /^FAILED: new is worse than old in 1 of 2 loads\n.*\nget +CPU\/op \+20% .*1,000 keys of 64 B, pipeline 64\n\nWithin the tolerance \(1\): set\n.*rkv --load get$/s,
  );
});

test("the Markdown of 600 loads fits in a comment, and a store's text stays text", async () => {
  const report = await reportOf({}, { error: `<img src=x> @team a|b ${'*'.repeat(300)}` });
  const states = ['broken', 'worse', 'undecided', 'better', 'passed', 'skipped'] as const;
  const many = states.flatMap((state) => Array.from({ length: 100 }, () => ({ ...report.loads[0]!, state })));
  const markdown = suiteMarkdown({ ...report, loads: many });
  expect(markdown.length).toBeLessThan(55_000);
  expect(markdown).toContain('\\<img src=x\\> @<!-- -->team a\\|b');
  expect(markdown).toMatch(/\d+ more are in suite.json/);
});
