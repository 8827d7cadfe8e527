// The latencies of a run, window by window, from histograms.hlog: what the bootstrap within a run draws from. Neighbouring
// windows are joined as there get more of them, so a run of a day needs the memory of one of a few minutes.
import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Results } from '../../results/schema.js';
import { fileLabel } from '../../results/tables.js';
import { highestOfCounter, visitCounters } from '../output/index.js';
import type { Metric } from '../statistics/index.js';

/** One window, or several neighbours together. */
export interface RunWindow {
  readonly seconds: number;
  /** Latencies in microseconds, growing, and the number of samples of each. */
  readonly us: ArrayLike<number>;
  readonly counts: ArrayLike<number>;
}

export type WindowsOf = (metric: Metric) => readonly RunWindow[];

/** A histogram: tag, start and length in seconds, maximum, and the encoded counts. */
const line = /^Tag=([^,]*),([\d.]+),([\d.]+),[\d.]+,(\S+)$/;
/** Times in the log are whole milliseconds. */
const roundingSeconds = 0.0015;

/** The windows of the measured phase. Without a log, or for a metric that no window has, there are none. */
export async function readLatencyWindows(
  folder: string,
  results: Results,
  metrics: readonly Metric[],
): Promise<WindowsOf> {
  const series = new Map<string, JoinedWindows>();
  for (const metric of metrics) for (const tag of tagsOf(metric)) series.set(tag, new JoinedWindows());
  const from = (results.config.warmUpSeconds ?? 0) - roundingSeconds;
  const to = from + results.run.measuredSeconds + 2 * roundingSeconds;
  const input = createReadStream(join(folder, 'histograms.hlog'));
  try {
    for await (const text of createInterface({ input, crlfDelay: Infinity })) {
      const [, tag = '', start, length, encoded] = line.exec(text) ?? [];
      const wanted = seriesOf(tag, series);
      const [begin, seconds] = [Number(start), Number(length)];
      if (wanted.length === 0 || begin < from || begin + seconds > to) continue;
      for (const one of wanted) one.add(begin, seconds, encoded!);
    }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
  // Where service times are those of the responses, the log has them once.
  return (metric) =>
    tagsOf(metric)
      .map((tag) => series.get(tag)?.all() ?? [])
      .find((windows) => windows.length > 0) ?? [];
}

/** What the series of a metric is called, the best one first; `*` stands for all operations. */
function tagsOf({ operation, time }: Metric): string[] {
  const name = operation === null ? '*' : fileLabel(operation);
  return time === 'service' ? [`${name}:service`, name] : [name];
}

/** The series that a line of the log belongs to: that of its operation, and that of all. */
function seriesOf(tag: string, series: ReadonlyMap<string, JoinedWindows>): JoinedWindows[] {
  const [, operation, time = ''] = /^([^:].*?)(:[a-z-]+)?$/.exec(tag) ?? [];
  if (operation === undefined || !['', ':service'].includes(time)) return [];
  return [`${fileLabel(operation)}${time}`, `*${time}`].flatMap((name) => series.get(name) ?? []);
}

/** From twice as many rows on, two neighbours become one. */
const rowsMin = 128;

/** Windows in the order of their times; those of several operations that begin together are one. */
export class JoinedWindows {
  #rows: RunWindow[] = [];
  #windowsPerRow = 1;
  #open = { windows: 0, from: Number.NaN, seconds: 0 };
  /** Samples of the open row, by counter. All histograms of a log have the same counters. */
  #counts = new Float64Array(0);

  /** `encoded` is a histogram as the log has it. */
  add(fromSeconds: number, seconds: number, encoded: string): void {
    if (fromSeconds !== this.#open.from) {
      if (this.#open.windows === this.#windowsPerRow) this.#close();
      this.#open.windows++;
      this.#open.from = fromSeconds;
      this.#open.seconds += seconds;
    }
    visitCounters(encoded, this.#count);
  }

  readonly #count = (counter: number, count: number): void => {
    if (counter >= this.#counts.length) {
      const grown = new Float64Array(counter + 1024);
      grown.set(this.#counts);
      this.#counts = grown;
    }
    this.#counts[counter]! += count;
  };

  all(): readonly RunWindow[] {
    if (this.#open.windows > 0) this.#close();
    return this.#rows;
  }

  #close(): void {
    const used: number[] = [];
    for (let counter = 0; counter < this.#counts.length; counter++)
      if (this.#counts[counter]! > 0) used.push(counter);
    this.#rows.push({
      seconds: this.#open.seconds,
      us: new Float64Array(used.map(highestOfCounter)),
      counts: new Float64Array(used.map((counter) => this.#counts[counter]!)),
    });
    this.#counts.fill(0);
    this.#open = { windows: 0, from: Number.NaN, seconds: 0 };
    if (this.#rows.length < 2 * rowsMin) return;
    this.#rows = Array.from({ length: rowsMin }, (_, i) =>
      joined(this.#rows[2 * i]!, this.#rows[2 * i + 1]!),
    );
    this.#windowsPerRow *= 2;
  }
}

/** Merges two growing lists. */
function joined(a: RunWindow, b: RunWindow): RunWindow {
  const [us, counts]: [number[], number[]] = [[], []];
  for (let i = 0, j = 0; i < a.us.length || j < b.us.length; ) {
    const next = Math.min(a.us[i] ?? Number.POSITIVE_INFINITY, b.us[j] ?? Number.POSITIVE_INFINITY);
    let count = 0;
    if (a.us[i] === next) count += a.counts[i++]!;
    if (b.us[j] === next) count += b.counts[j++]!;
    us.push(next);
    counts.push(count);
  }
  return { seconds: a.seconds + b.seconds, us: new Float64Array(us), counts: new Float64Array(counts) };
}
