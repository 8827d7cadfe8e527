// One group is served throughout. The other has a known gap, which the run's own timeline does not show.
import { expect, test } from 'vitest';
import type { FaultOutcome } from './fault-runner.js';
import type { ObservingGroup } from './group-outage.js';
import { faultReports } from './measure-faults.js';
import { SampleCounts, SampleTimeline } from './sample-timeline.js';

type Fate = 'ok' | 'late' | 'lost' | 'failed';

/** Simulates 100 operations per second. Those from 5 s to 9 s meet `fate`. */
function timelineOf(fate: Fate, toMs = 20_000): SampleTimeline {
  const counts = new SampleCounts();
  for (let us = 0; us < toMs * 1000; us += 10_000) {
    if (us < 5e6 || us >= 9e6 || fate === 'ok') counts.ok(us, 0);
    else if (fate === 'late') counts.ok(9e6, 9e6 - us);
    else if (fate === 'failed') counts.failed(us);
  }
  const timeline = new SampleTimeline();
  timeline.add(counts.take());
  return timeline;
}

function effectOf(fate: Fate, changes: Partial<ObservingGroup> = {}) {
  const fault: FaultOutcome['fault'] = {
    kind: 'pause',
    label: 'pause',
    atMs: 5000,
    nodes: [0],
    durationMs: 4000,
  };
  const served: ObservingGroup = {
    name: 'a',
    timeline: timelineOf('ok'),
    operations: ['a.send'],
    fromMs: 0,
    toMs: 20_000,
    isConstant: true,
    isConsumer: false,
    missesMessages: false,
  };
  const other = {
    ...served,
    name: 'b',
    timeline: timelineOf(fate, changes.toMs),
    operations: ['b.deliver'],
    isConsumer: true,
    ...changes,
  };
  const [report] = faultReports(
    [{ fault, state: 'done', message: null, fromMs: 5000, undoneFromMs: 9000, toMs: 9000 }],
    {
      timeline: served.timeline,
      warmUpMs: 0,
      durationMs: 20_000,
      coolDownMs: 0,
      endMs: 20_000,
      load: { isOpen: true, isConstant: true },
      operations: ['a.send', 'b.deliver'],
      groups: [served, other],
    },
  );
  return report!.effect!;
}

test.each([20_000, 7000, 3000])('a served group that ends at %i ms has no outage', (toMs) => {
  const { outage, backSeconds } = effectOf('ok', { toMs });
  expect([outage, backSeconds]).toEqual([{ seconds: 0, fullSeconds: 0, periods: [] }, 0]);
});

test.each(['late', 'lost'] as const)('%s messages are an outage, and delay the recovery', (fate) => {
  const { outage, backSeconds } = effectOf(fate, { missesMessages: fate === 'lost' });
  expect(outage).toMatchObject({ seconds: 4, fullSeconds: 0, onlyOperations: ['b.deliver'] });
  expect([outage!.lowerBound, backSeconds]).toEqual([undefined, 4]);
});

test('an outage that outlasts its group has no known length', () => {
  const { outage, backSeconds } = effectOf('failed', { toMs: 6500, isConsumer: false });
  expect(outage).toMatchObject({ seconds: 1.5, lowerBound: 'not over when group b ended' });
  expect(backSeconds).toBeNull();
});

test('a loss that the timeline does not show leaves the outage uncertain', () => {
  expect(effectOf('ok', { missesMessages: true }).outage!.uncertain).toContain('group b missed messages');
});
