// The list of stored runs. Users can filter it, sort it by a column, and select two or more runs to compare.
import { formatLatency } from '../axes.js';
import { element } from './dom.js';
import { formatRate } from './ink.js';
import type { RunEntry } from './page-run.js';

interface Heading {
  readonly text: string;
  readonly value: (run: RunEntry) => string | number;
  readonly shown: (run: RunEntry) => string;
}

const headings: readonly Heading[] = [
  {
    text: 'Started',
    value: ({ startedAt }) => startedAt,
    shown: ({ startedAt }) => new Date(startedAt).toLocaleString(),
  },
  { text: 'Name', value: ({ name }) => name ?? '', shown: ({ name, id }) => name ?? id },
  { text: 'Result', value: ({ outcome }) => outcome, shown: ({ headline }) => headline },
  { text: 'Tags', value: ({ tags }) => tags.join(' '), shown: ({ tags }) => tags.join(', ') },
  { text: 'Store', value: ({ store }) => store, shown: ({ store }) => store },
  { text: 'Load', value: ({ load }) => load, shown: ({ load }) => load },
  {
    text: 'Ops/s',
    value: ({ opsPerSecond }) => opsPerSecond,
    shown: ({ opsPerSecond }) => formatRate(opsPerSecond),
  },
  {
    text: 'p99',
    value: ({ p99Ms }) => p99Ms ?? 0,
    shown: ({ p99Ms }) => (p99Ms === null ? '–' : formatLatency(p99Ms * 1000)),
  },
  { text: 'Errors', value: ({ failed }) => failed, shown: ({ failed }) => failed.toLocaleString('en-US') },
  { text: 'Verdict', value: ({ verdict }) => verdict, shown: ({ verdict }) => verdict },
];

export class RunsList {
  readonly element: HTMLElement;
  readonly #runs: readonly RunEntry[];
  readonly #chosen = new Set<string>();
  readonly #filter = element('input', {
    type: 'search',
    placeholder: 'Name, tag, store …',
    'aria-label': 'Filter',
  });
  readonly #compare = element('button', {}, 'Compare');
  readonly #head = element('tr');
  readonly #body = element('tbody');
  #sortedBy = headings[0]!;
  #isDescending = true;

  /** `open` navigates to one run, or to a comparison of several. */
  constructor(runs: readonly RunEntry[], open: (ids: readonly string[]) => void) {
    this.#runs = runs;
    this.#filter.oninput = () => this.#show();
    this.#compare.onclick = () => open([...this.#chosen]);
    const table = element('table', { className: 'runs' }, element('thead', {}, this.#head), this.#body);
    this.element = element(
      'main',
      {},
      element(
        'header',
        {},
        element('div', { className: 'title' }, element('h1', {}, 'Runs')),
        element('div', { className: 'controls' }, this.#filter, this.#compare),
      ),
      runs.length === 0
        ? element('p', {}, 'There are no runs in this folder yet. Create one with rkv bench run.')
        : element('div', { className: 'scrolls' }, table),
    );
    this.#show();
  }

  #show(): void {
    this.#head.replaceChildren(element('th'), ...headings.map((heading) => this.#heading(heading)));
    const words = this.#filter.value.toLowerCase().split(/\s+/);
    const found = this.#runs.filter((run) => {
      const text = [run.id, ...headings.map(({ shown }) => shown(run))].join(' ').toLowerCase();
      return words.every((word) => text.includes(word));
    });
    const { value } = this.#sortedBy;
    const sorted = [...found].sort((a, b) => (value(a) < value(b) ? -1 : value(a) > value(b) ? 1 : 0));
    if (this.#isDescending) sorted.reverse();
    this.#body.replaceChildren(...sorted.map((run) => this.#row(run)));
    this.#showChoice();
  }

  #heading(heading: Heading): HTMLElement {
    const isSorted = heading === this.#sortedBy;
    const order = isSorted ? (this.#isDescending ? 'descending' : 'ascending') : 'none';
    const sort = (): void => {
      this.#isDescending = isSorted ? !this.#isDescending : true;
      this.#sortedBy = heading;
      this.#show();
    };
    return element(
      'th',
      { scope: 'col', 'aria-sort': order },
      element('button', { onclick: sort }, heading.text),
    );
  }

  #row(run: RunEntry): HTMLElement {
    const box = element('input', {
      type: 'checkbox',
      checked: this.#chosen.has(run.id),
      'aria-label': `Compare ${run.name ?? run.id}`,
    });
    box.onchange = () => {
      if (box.checked) this.#chosen.add(run.id);
      else this.#chosen.delete(run.id);
      this.#showChoice();
    };
    const cells = headings.map(({ text, shown }) =>
      element(
        'td',
        text === 'Result' ? { className: `outcome ${run.outcome}` } : {},
        text === 'Name'
          ? element('a', { href: `/runs/${encodeURIComponent(run.id)}` }, shown(run))
          : shown(run),
      ),
    );
    return element('tr', {}, element('td', {}, box), ...cells);
  }

  #showChoice(): void {
    this.#compare.disabled = this.#chosen.size < 2;
    this.#compare.title = this.#chosen.size < 2 ? 'Select at least two runs' : '';
  }
}
