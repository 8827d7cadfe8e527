// The time series panels of one run: throughput, errors, latency and the heat map, for all operations or for
// one. Other runs can be overlaid, such as the previous run with the same name or the runs of a comparison.
import type uPlot from 'uplot';
import { latencySeries, offeredColor, outcomeColors, runColors } from '../theme.js';
import { element } from './dom.js';
import { HeatMapImage } from './heat-panel.js';
import { ink } from './ink.js';
import { type PageOperation, type PageRun, type PageWindow, untilNow } from './page-run.js';
import { type Line, PanelGroup, type PanelOptions, TimePanel } from './time-panel.js';

interface OpenPanel {
  readonly panel: TimePanel;
  lines(): Line[];
}

export interface OverlaidRun {
  readonly run: PageRun;
  readonly isFaint: boolean;
}

export class RunCharts {
  readonly element: HTMLElement;
  readonly #choice = element('div', { className: 'choice', role: 'group', 'aria-label': 'Operation' });
  readonly #charts = element('div', { className: 'charts' });
  readonly #group = new PanelGroup();
  readonly #heat = new HeatMapImage();
  readonly #behind: readonly OverlaidRun[];
  #panels: OpenPanel[] = [];
  #run: PageRun;
  /** The selected operation, or undefined for all of them. */
  #chosen: number | undefined;

  constructor(run: PageRun, behind: readonly OverlaidRun[]) {
    this.#run = run;
    this.#behind = behind;
    // Runs are compared operation by operation.
    if (behind.some(({ isFaint }) => !isFaint)) this.#chosen = 0;
    this.element = element('div', { className: 'panels' }, this.#choice, this.#charts);
  }

  /**
   * Call this once the element is in the document, which gives the panels their width, and again when the
   * colors change.
   */
  build(): void {
    this.#group.clear();
    this.#panels = [];
    this.#choice.replaceChildren(...this.#choices());
    for (const [options, lines] of this.#planned()) {
      const panel = new TimePanel(this.#group, options, this.#content(lines()));
      this.#charts.append(panel.element);
      this.#panels.push({ panel, lines });
    }
    this.#group.resize();
    this.update(this.#run);
  }

  update(run: PageRun): void {
    this.#run = run;
    this.#group.setEnd(endOf(run));
    for (const { panel, lines } of this.#panels) panel.update(this.#content(lines()));
  }

  resize(): void {
    this.#group.resize();
  }

  /** Handles a key press. Returns false if the key has no function here. */
  press(key: string): boolean {
    if (key === 'ArrowLeft') this.#group.step(-1);
    else if (key === 'ArrowRight') this.#group.step(1);
    else if (key === 'Escape') this.#group.zoomTo(undefined);
    else return false;
    return true;
  }

  #choices(): HTMLElement[] {
    const { operations } = this.#run;
    if (operations.length < 2) return [];
    const button = (text: string, chosen: number | undefined): HTMLElement =>
      element(
        'button',
        {
          'aria-pressed': String(chosen === this.#chosen),
          onclick: () => {
            this.#chosen = chosen;
            this.build();
          },
        },
        text,
      );
    return [button('all operations', undefined), ...operations.map((name, index) => button(name, index))];
  }

  #planned(): [PanelOptions, () => Line[]][] {
    const chosen = this.#chosen;
    const hasHeat = this.#run.heat.length > 0 || this.#run.activity !== 'ended';
    const planned: [PanelOptions, () => Line[]][] = [
      [
        { title: 'Operations per second', heightPx: 200, unit: 'rate', place: 'top' },
        () => this.#throughput(),
      ],
      [
        {
          title: 'Errors per second',
          heightPx: 90,
          unit: 'rate',
          paint: (plot) => paintErrors(plot, this.#run.windows, chosen),
        },
        () => [errorLine(this.#run.windows, chosen)],
      ],
      [
        {
          title: chosen === undefined ? 'Latency, 99th percentile' : 'Latency',
          ...{ heightPx: 230, unit: 'latency', ...(hasHeat ? {} : { place: 'bottom' as const }) },
        },
        () => this.#latencies(),
      ],
    ];
    if (hasHeat)
      planned.push([
        {
          ...{ title: 'Latency heat map', heightPx: 240, unit: 'latency', place: 'bottom' },
          paint: (plot) => this.#heat.draw(plot),
        },
        () => this.#heat.update(this.#run.heat, chosen),
      ]);
    return planned;
  }

  #content(lines: readonly Line[]) {
    const { windows, violations } = this.#run;
    // A span that is still open is drawn up to the latest window.
    const now = windows.at(-1)?.to ?? 0;
    const annotations = this.#run.annotations.map((one) =>
      one.toSeconds === untilNow ? { ...one, toSeconds: Math.max(now, one.fromSeconds) } : one,
    );
    return { lines, annotations, violations };
  }

  #throughput(): Line[] {
    const chosen = this.#chosen;
    const { windows, title } = this.#run;
    const behind = this.#behind.map(({ run, isFaint }, index) => ({
      ...lineOf(run.title, colorBehind(index, isFaint), run.windows, (window) => rateOf(window, chosen)),
      isFaint,
    }));
    const offered = windows.some((window) => window.offered !== null)
      ? [lineOf('offered', offeredColor, windows, (window) => window.offered)]
      : [];
    const name = this.#behind.length === 0 ? 'ok' : title;
    const color = this.#behind.some(({ isFaint }) => !isFaint) ? ink().strong : outcomeColors.ok;
    return [...behind, ...offered, lineOf(name, color, windows, (window) => rateOf(window, chosen))];
  }

  /**
   * Shows several percentiles for one operation, or the p99 of each operation, since percentiles cannot be
   * added.
   */
  #latencies(): Line[] {
    const chosen = this.#chosen;
    const { windows, operations } = this.#run;
    const single = chosen ?? (operations.length === 1 ? 0 : undefined);
    if (single === undefined)
      return operations.map((name, index) =>
        lineOf(name, operationColor(index), windows, latencyOf(index, 'p99')),
      );
    const behind = this.#behind.flatMap(({ run, isFaint }, index) => {
      const operation = run.operations.indexOf(operations[single]!);
      if (operation < 0) return [];
      const line = lineOf(
        `${run.title}: 99th`,
        colorBehind(index, isFaint),
        run.windows,
        latencyOf(operation, 'p99'),
      );
      return [{ ...line, isFaint }];
    });
    const { max, p99, median } = latencySeries;
    return [
      ...behind,
      lineOf(max.name, max.color, windows, latencyOf(single, 'max')),
      lineOf(p99.name, p99.color, windows, latencyOf(single, 'p99')),
      lineOf(median.name, median.color, windows, latencyOf(single, 'p50')),
    ];
  }
}

/** Returns the planned end of a live run, or the end of the last window. */
function endOf({ phases, windows, activity }: PageRun): number {
  const reached = windows.at(-1)?.to ?? 0;
  const { warmUpSeconds, measuredSeconds, coolDownSeconds } = phases;
  if (activity === 'ended' || measuredSeconds === null) return reached;
  return Math.max(reached, warmUpSeconds + measuredSeconds + coolDownSeconds);
}

function colorBehind(index: number, isFaint: boolean): string {
  return isFaint ? ink().quiet : runColors[1 + (index % (runColors.length - 1))]!;
}

function operationColor(index: number): string {
  const colors = [
    latencySeries.median,
    latencySeries.p99,
    latencySeries.p95,
    latencySeries.p999,
    latencySeries.max,
    latencySeries.mean,
  ];
  return colors[index % colors.length]!.color;
}

/** Plots each value at the midpoint of its window. */
function lineOf(
  name: string,
  color: string,
  windows: readonly PageWindow[],
  value: (window: PageWindow) => number | null,
): Line {
  return { name, color, seconds: middlesOf(windows), values: windows.map(value) };
}

const middles = new WeakMap<readonly PageWindow[], readonly number[]>();

/** All lines of a run share one array of times, so that they need no alignment. */
function middlesOf(windows: readonly PageWindow[]): readonly number[] {
  const known = middles.get(windows);
  if (known !== undefined) return known;
  const made = windows.map(({ from, to }) => (from + to) / 2);
  middles.set(windows, made);
  return made;
}

function chosenOf({ operations }: PageWindow, chosen: number | undefined): readonly PageOperation[] {
  return chosen === undefined ? operations : operations.slice(chosen, chosen + 1);
}

function perSecond(count: number, { from, to }: PageWindow): number | null {
  return to > from ? count / (to - from) : null;
}

function rateOf(window: PageWindow, chosen: number | undefined): number | null {
  return perSecond(
    chosenOf(window, chosen).reduce((sum, { ok }) => sum + ok, 0),
    window,
  );
}

function failuresOf(window: PageWindow, chosen: number | undefined): number | null {
  return perSecond(
    chosenOf(window, chosen).reduce((sum, { failed }) => sum + failed, 0),
    window,
  );
}

function latencyOf(operation: number, figure: 'p50' | 'p99' | 'max') {
  return (window: PageWindow): number | null => window.operations[operation]?.[figure] ?? null;
}

function errorLine(windows: readonly PageWindow[], chosen: number | undefined): Line {
  return lineOf('errors', 'transparent', windows, (window) => failuresOf(window, chosen));
}

/** Draws bars with a minimum height, so that one failure in a million operations is still visible. */
function paintErrors(plot: uPlot, windows: readonly PageWindow[], chosen: number | undefined): void {
  const { ctx, bbox } = plot;
  const lowest = 4 * devicePixelRatio;
  ctx.save();
  ctx.beginPath();
  ctx.rect(bbox.left, bbox.top, bbox.width, bbox.height);
  ctx.clip();
  ctx.fillStyle = ink().warning;
  for (const window of windows) {
    const failures = failuresOf(window, chosen);
    if (failures === null || failures === 0) continue;
    const left = plot.valToPos(window.from, 'x', true);
    const width = Math.max(2, plot.valToPos(window.to, 'x', true) - left - 1);
    const height = Math.max(lowest, bbox.top + bbox.height - plot.valToPos(failures, 'y', true));
    ctx.fillRect(left, bbox.top + bbox.height - height, width, height);
  }
  ctx.restore();
}
