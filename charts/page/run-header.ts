// The header of a run's page: status, progress, key metrics, conclusion, verdict, and the controls of a live
// run.
import { formatLatency } from '../axes.js';
import { element } from './dom.js';
import { formatRate, formatSpan } from './ink.js';
import type { PageRun } from './page-run.js';

/** Sends a command to the run. Resolves with an error message, or undefined on success. */
export type Command = (path: 'stop' | 'again' | 'fault', text?: string) => Promise<string | undefined>;

export class RunHeader {
  readonly element: HTMLElement;
  readonly #title = element('h1');
  readonly #load = element('p', { className: 'load' });
  readonly #figures = element('dl', { className: 'figures' });
  readonly #progress = element('progress', { 'aria-label': 'Progress of the run' });
  readonly #verdict = element('div', { className: 'verdict', role: 'status' });
  readonly #links = element('nav', { 'aria-label': 'Files of the run' });
  readonly #problem = element('p', { className: 'problem', role: 'alert' });
  readonly #stop: HTMLButtonElement;
  readonly #again: HTMLButtonElement;
  readonly #fault: HTMLFormElement;
  readonly #faultText = element('input', {
    ...{ placeholder: 'kill node2 2s', size: 18, 'aria-label': 'Fault: kind, node and duration' },
  });
  readonly #canControl: boolean;

  constructor(command: Command | undefined) {
    this.#canControl = command !== undefined;
    const send = async (...what: Parameters<Command>): Promise<void> => {
      this.#problem.textContent = (await command?.(...what)) ?? '';
    };
    this.#stop = element('button', { onclick: () => void send('stop') }, 'Stop');
    this.#again = element('button', { onclick: () => void send('again') }, 'Run again');
    this.#fault = element('form', {}, this.#faultText, element('button', {}, 'Inject fault'));
    this.#fault.onsubmit = (event) => {
      event.preventDefault();
      void send('fault', this.#faultText.value.trim() || this.#faultText.placeholder);
    };
    this.element = element(
      'header',
      {},
      element('div', { className: 'title' }, this.#title, this.#load, this.#links),
      element('div', { className: 'controls' }, this.#fault, this.#stop, this.#again),
      this.#progress,
      this.#figures,
      this.#verdict,
      this.#problem,
    );
  }

  /** Shows a page-wide warning, for example that the server is unreachable. */
  warn(text: string): void {
    this.#problem.textContent = text;
  }

  update(run: PageRun): void {
    const hasEnded = run.activity === 'ended';
    if (hasEnded) this.#problem.textContent = '';
    document.title = `${run.title} – ${activityText(run)}`;
    this.#title.textContent = run.title;
    this.#load.textContent = [run.load, run.store, startText(run)].filter((text) => text !== '').join(' · ');
    this.#links.replaceChildren(...linksOf(run));
    this.#figures.replaceChildren(
      ...figuresOf(run).flatMap(([name, value]) => [element('dt', {}, name), element('dd', {}, value)]),
    );
    this.#showProgress(run);
    this.#showVerdict(run);
    this.#stop.hidden = !this.#canControl || hasEnded;
    this.#again.hidden = !this.#canControl || !hasEnded;
    this.#fault.hidden = !this.#canControl || run.cluster === null || run.activity !== 'running';
  }

  #showProgress(run: PageRun): void {
    const planned = plannedSeconds(run);
    this.#progress.hidden = run.activity !== 'running' || planned === null;
    this.#progress.max = planned ?? 1;
    this.#progress.value = reachedSeconds(run);
  }

  #showVerdict({ verdict, activity }: PageRun): void {
    this.#verdict.hidden = verdict === null && activity !== 'running';
    if (verdict === null) {
      this.#verdict.className = 'verdict';
      this.#verdict.replaceChildren('No verdict yet: not enough data');
      return;
    }
    this.#verdict.className = `verdict ${verdict.kind === 'VALID' ? 'good' : 'bad'}`;
    const isFinal = activity === 'ended';
    this.#verdict.replaceChildren(
      element('strong', {}, verdict.kind),
      isFinal ? '' : ' so far',
      element('ul', {}, ...verdict.reasons.map((reason) => element('li', {}, reason))),
    );
  }
}

function linksOf({ id, files }: PageRun): HTMLElement[] {
  const texts: Readonly<Record<string, string>> = {
    'report.html': 'Report',
    'results.json': 'results.json',
    'summary.csv': 'summary.csv',
  };
  return Object.keys(texts)
    .filter((file) => files.includes(file))
    .map((file) => element('a', { href: `/files/${encodeURIComponent(id)}/${file}` }, texts[file]!));
}

function startText({ startedAt }: PageRun): string {
  const start = new Date(startedAt);
  return Number.isNaN(start.getTime()) ? '' : `started ${start.toLocaleString()}`;
}

function plannedSeconds({ phases }: PageRun): number | null {
  const { warmUpSeconds, measuredSeconds, coolDownSeconds } = phases;
  return measuredSeconds === null ? null : warmUpSeconds + measuredSeconds + coolDownSeconds;
}

function reachedSeconds({ windows }: PageRun): number {
  return windows.at(-1)?.to ?? 0;
}

const activities: Readonly<Record<PageRun['activity'], string>> = {
  preparing: 'preparing',
  running: 'measuring',
  verifying: 'verifying what was written',
  drawing: 'drawing charts',
  ended: 'ended',
};

function activityText(run: PageRun): string {
  const { activity, phases } = run;
  const reached = reachedSeconds(run);
  if (activity !== 'running') return activities[activity];
  if (reached < phases.warmUpSeconds) return 'warming up';
  const isOver = phases.measuredSeconds !== null && reached >= phases.warmUpSeconds + phases.measuredSeconds;
  return isOver && phases.coolDownSeconds > 0 ? 'cooling down' : activities.running;
}

function figuresOf(run: PageRun): [string, string][] {
  const { windows, activity, phases } = run;
  const measured = windows.filter(({ from }) => from >= phases.warmUpSeconds - 1e-6);
  const errors = measured.reduce(
    (sum, { operations }) => sum + operations.reduce((all, { failed }) => all + failed, 0),
    0,
  );
  const planned = plannedSeconds(run);
  const left = planned === null ? '' : formatSpan(planned - reachedSeconds(run));
  const shown = activity === 'ended' ? measured : windows.slice(-1);
  const slowest = shown.reduce(
    (most, { operations }) => operations.reduce((worst, { p99 }) => Math.max(worst, p99 ?? 0), most),
    0,
  );
  return [
    ['Now', activityText(run)],
    ...(activity === 'running' && left !== '' ? [['Left', left] as [string, string]] : []),
    [activity === 'ended' ? 'Mean ops/s' : 'Ops/s', formatRate(meanRate(shown))],
    [activity === 'ended' ? 'Worst p99 of a window' : 'p99', slowest === 0 ? '–' : formatLatency(slowest)],
    ['Errors', errors.toLocaleString('en-US')],
  ];
}

function meanRate(windows: PageRun['windows']): number {
  const seconds = windows.reduce((sum, { from, to }) => sum + to - from, 0);
  const ok = windows.reduce(
    (sum, { operations }) => sum + operations.reduce((all, one) => all + one.ok, 0),
    0,
  );
  return seconds > 0 ? ok / seconds : 0;
}
