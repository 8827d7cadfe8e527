// The page's entry point. Depending on the URL, it shows a live run, the list of stored runs, one of them, or
// a comparison.
import { element } from './dom.js';
import { onInkChange } from './ink.js';
import { applyUpdate, type PageRun, type PageUpdate, type RunEntry } from './page-run.js';
import { type OverlaidRun, RunCharts } from './run-charts.js';
import { type Command, RunHeader } from './run-header.js';
import { RunSide } from './run-side.js';
import { RunsList } from './runs-list.js';

/** The token is in the URL fragment, which browsers never send to a server. */
const token = location.hash.slice(1);

class RunPage {
  readonly header: RunHeader;
  readonly #charts: RunCharts;
  readonly #side = new RunSide();

  constructor(run: PageRun, behind: readonly OverlaidRun[], command?: Command) {
    this.header = new RunHeader(command);
    this.#charts = new RunCharts(run, behind);
    const columns = element('div', { className: 'columns' }, this.#charts.element, this.#side.element);
    document.body.replaceChildren(element('main', {}, this.header.element, columns));
    this.header.update(run);
    this.#side.update(run);
    this.#charts.build();
    new ResizeObserver(() => this.#charts.resize()).observe(this.#charts.element);
    onInkChange(() => this.#charts.build());
    document.onkeydown = (event) => {
      const isTyping = event.target instanceof HTMLInputElement;
      if (!isTyping && this.#charts.press(event.key)) event.preventDefault();
    };
  }

  update(run: PageRun): void {
    this.header.update(run);
    this.#side.update(run);
    this.#charts.update(run);
  }
}

async function fetchJson<Answer>(path: string): Promise<Answer> {
  const response = await fetch(path);
  const answer = (await response.json()) as Answer & { problem?: string };
  if (!response.ok) throw new Error(answer.problem ?? `${path}: ${response.status}`);
  return answer;
}

const command: Command = async (path, text = '') => {
  const sent = fetch(`/api/${path}`, { method: 'POST', headers: { 'x-rkv-token': token }, body: text });
  const response = await sent.catch(() => undefined);
  if (response === undefined) return 'rkv is not responding. It may have exited.';
  return ((await response.json()) as { problem?: string }).problem;
};

/**
 * Shows the live run from its event stream. After a disconnect, the browser reconnects and receives the full
 * state.
 */
function showLiveRun(): void {
  let run: PageRun | undefined;
  let page: RunPage | undefined;
  let canControl = false;
  const waiting = element('p', { className: 'waiting' }, 'Waiting for the run to begin …');
  document.body.replaceChildren(waiting);
  const events = new EventSource('/api/events');
  events.onmessage = ({ data }: MessageEvent<string>) => {
    const update = JSON.parse(data) as PageUpdate | { control: boolean };
    if ('control' in update) {
      canControl = update.control;
      page?.header.warn('');
      return;
    }
    const hasLast = update.kind === 'change' && update.change.last !== undefined;
    const isNew = hasLast || (update.kind === 'run' && update.run.id !== run?.id);
    run = applyUpdate(run, update);
    if (run === undefined) {
      if (update.kind === 'log') waiting.textContent = update.line.text;
      return;
    }
    if (page === undefined || isNew) page = new RunPage(run, behindOf(run), canControl ? command : undefined);
    else page.update(run);
  };
  events.onerror = () => {
    if (run?.activity === 'ended') events.close();
    else page?.header.warn('rkv is not responding. These are the last results that it sent.');
  };
}

function behindOf({ last }: PageRun): OverlaidRun[] {
  return last === undefined ? [] : [{ run: last, isFaint: true }];
}

async function showRuns(ids: readonly string[]): Promise<void> {
  const read = ids.map((id) => fetchJson<PageRun>(`/api/runs/${encodeURIComponent(id)}`));
  const runs = withOwnTitles(await Promise.all(read));
  const [first, ...others] = runs;
  if (first === undefined) return showList();
  new RunPage(
    first,
    others.map((run) => ({ run, isFaint: false })),
  );
  if (others.length === 0) return;
  const query = ids.map((id) => `run=${encodeURIComponent(id)}`).join('&');
  const { text } = await fetchJson<{ text: string }>(`/api/compare?${query}`);
  document.querySelector('main > header')?.after(element('pre', { className: 'comparison' }, text));
}

/** Appends the start time to the titles of runs that share a name. */
function withOwnTitles(runs: readonly PageRun[]): PageRun[] {
  return runs.map((run) => {
    const isAlone = runs.filter(({ title }) => title === run.title).length === 1;
    return isAlone ? run : { ...run, title: `${run.title}, ${new Date(run.startedAt).toLocaleTimeString()}` };
  });
}

async function showList(): Promise<void> {
  const runs = await fetchJson<RunEntry[]>('/api/runs');
  document.title = 'Runs – rkv';
  const open = (ids: readonly string[]): void => {
    location.assign(`/compare?${ids.map((id) => `run=${encodeURIComponent(id)}`).join('&')}`);
  };
  document.body.replaceChildren(new RunsList(runs, open).element);
}

async function show(): Promise<void> {
  const { pathname, search } = location;
  const [, id] = /^\/runs\/([^/]+)$/.exec(pathname) ?? [];
  if (id !== undefined) await showRuns([decodeURIComponent(id)]);
  else if (pathname === '/compare') await showRuns(new URLSearchParams(search).getAll('run'));
  else if (pathname === '/runs') await showList();
  else showLiveRun();
}

show().catch((error: Error) => {
  document.body.replaceChildren(element('p', { className: 'problem', role: 'alert' }, error.message));
});
