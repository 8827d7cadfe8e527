// The page's entry point. Depending on the URL, it shows a live run, the list of stored series and runs, one
// run, or a comparison.
import { showComparison } from './comparison-view.js';
import { element } from './dom.js';
import { comparePath, runPath, seriesRunsPath } from './links.js';
import {
  applyUpdate,
  type PageComparison,
  type PageRun,
  type PageUpdate,
  type RunEntry,
  type SeriesEntry,
} from './page-run.js';
import { PanelStack } from './panel-stack.js';
import { RunCharts } from './run-charts.js';
import { type Command, RunHeader } from './run-header.js';
import { RunSide } from './run-side.js';
import { RunsList } from './runs-list.js';
import { seriesList } from './series-list.js';

/** The token is in the URL fragment, which browsers never send to a server. */
const token = location.hash.slice(1);

class RunPage {
  readonly header: RunHeader;
  readonly #charts: RunCharts;
  readonly #panels: PanelStack;
  readonly #side = new RunSide();

  constructor(run: PageRun, command?: Command) {
    this.header = new RunHeader(command);
    this.#charts = new RunCharts(run);
    this.#panels = new PanelStack(this.#charts);
    const columns = element('div', { className: 'columns' }, this.#panels.element, this.#side.element);
    document.body.replaceChildren(element('main', {}, this.header.element, columns));
    this.update(run);
    this.#panels.show();
  }

  update(run: PageRun): void {
    this.header.update(run);
    this.#side.update(run);
    this.#charts.run = run;
    this.#panels.update();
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
    if (page === undefined || isNew) page = new RunPage(run, canControl ? command : undefined);
    else page.update(run);
  };
  events.onerror = () => {
    if (run?.activity === 'ended') events.close();
    else page?.header.warn('rkv is not responding. These are the last results that it sent.');
  };
}

function allRunsLink(): HTMLElement {
  return element('nav', {}, element('a', { href: '/runs' }, 'All runs'));
}

function readRun(id: string): Promise<PageRun> {
  return fetchJson(`/api${runPath(id)}`);
}

async function showRun(id: string): Promise<void> {
  new RunPage(await readRun(id)).header.element.before(allRunsLink());
}

async function showRuns(ids: readonly string[]): Promise<void> {
  if (ids.length < 2) return ids[0] === undefined ? showList(null) : showRun(ids[0]);
  const [comparison, runs] = await Promise.all([
    fetchJson<PageComparison>(`/api${comparePath(ids)}`),
    Promise.all(ids.map(readRun)),
  ]);
  showComparison(comparison, runs, allRunsLink());
}

/** Lists all series and runs, or the runs of one series. */
async function showList(seriesId: string | null): Promise<void> {
  const [runs, series] = await Promise.all([
    fetchJson<RunEntry[]>(`/api${seriesId === null ? '/runs' : seriesRunsPath(seriesId)}`),
    fetchJson<SeriesEntry[]>('/api/series'),
  ]);
  const shown = series.filter(({ id }) => seriesId === null || id === seriesId);
  document.title = 'Runs – rkv';
  document.body.replaceChildren(
    element(
      'main',
      {},
      seriesId === null ? null : allRunsLink(),
      shown.length === 0 ? null : seriesList(shown),
      runs.length === 0 && shown.length > 0 ? null : new RunsList(runs).element,
    ),
  );
}

async function show(): Promise<void> {
  const { pathname, search } = location;
  const query = new URLSearchParams(search);
  const [, id] = /^\/runs\/([^/]+)$/.exec(pathname) ?? [];
  if (id !== undefined) await showRun(decodeURIComponent(id));
  else if (pathname === '/compare') await showRuns([...new Set(query.getAll('run'))]);
  else if (pathname === '/runs') await showList(query.get('series'));
  else showLiveRun();
}

show().catch((error: Error) => {
  const problem = element('p', { className: 'problem', role: 'alert' }, error.message);
  document.body.replaceChildren(element('main', {}, allRunsLink(), problem));
});
