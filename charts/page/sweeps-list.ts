// The list of stored sweeps, newest first. Each entry summarizes the result of a sweep and links to its
// report.
import { element } from './dom.js';
import { formatStart } from './ink.js';
import { filePath, sweepRunsPath } from './links.js';
import type { SweepEntry } from './page-run.js';

/**
 * Only this many sweeps are expanded, so that the list of runs below them is visible without much scrolling.
 */
const expandedMax = 3;

export function sweepsList(sweeps: readonly SweepEntry[]): HTMLElement {
  const entries = sweeps.map(entryOf);
  const older = entries.splice(expandedMax);
  return element(
    'section',
    { className: 'sweeps' },
    element('h1', {}, sweeps.length === 1 ? 'Sweep' : 'Sweeps'),
    ...entries,
    older.length === 0
      ? null
      : element('details', {}, element('summary', {}, `${older.length} more`), ...older),
  );
}

function entryOf(sweep: SweepEntry): HTMLElement {
  const { id, title, startedAt, load, answer, cautions, runs, plannedRuns, headline, tone } = sweep;
  const progress =
    runs < plannedRuns ? `${runs} of ${plannedRuns} runs` : `${runs} ${runs === 1 ? 'run' : 'runs'}`;
  return element(
    'article',
    {},
    element('h2', {}, element('a', { href: filePath(id, 'report.html') }, title)),
    element(
      'div',
      { className: 'detail' },
      `${formatStart(startedAt)} · ${load} · `,
      element('a', { href: sweepRunsPath(id) }, progress),
    ),
    element('p', { className: `outcome ${tone}` }, headline),
    element('p', {}, answer),
    element('ul', { className: 'warnings' }, ...cautions.map((text) => element('li', {}, text))),
  );
}
