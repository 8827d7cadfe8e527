// Reads the time series of the store, machine and generator from measurements.csv. The file may also hold a
// million rows of server metrics, which are skipped.
import { createReadStream } from 'node:fs';
import { createInterface } from 'node:readline';

export interface MachineCurve {
  /** The metric's name, such as `cpu`, `rss`, `gc_time` or `event_loop_delay_max`. */
  readonly metric: string;
  /** One of `store`, `machine`, `generator` and `load-thread`. The last is the maximum over all load threads. */
  readonly source: string;
  /** The points are sorted by time. */
  readonly points: readonly { readonly seconds: number; readonly value: number }[];
}

const row = /^([\d.]+),(store|machine|generator|load-thread)(?:-\d+)?,(\w+),[^,]*,([\d.e+-]+)$/;

/** Ignores the incomplete last line of a killed run. */
export async function readMachineCurves(path: string): Promise<MachineCurve[]> {
  const curves = new Map<string, { metric: string; source: string; bySecond: Map<number, number> }>();
  for await (const line of createInterface({ input: createReadStream(path), crlfDelay: Infinity })) {
    const [, seconds, source, metric, value] = row.exec(line) ?? [];
    if (source === undefined || metric === undefined) continue;
    const name = `${source} ${metric}`;
    const curve = curves.get(name) ?? { metric, source, bySecond: new Map<number, number>() };
    curves.set(name, curve);
    // Load threads report the same window at slightly different times.
    const second = Math.round(Number(seconds) * 10) / 10;
    curve.bySecond.set(second, Math.max(curve.bySecond.get(second) ?? 0, Number(value)));
  }
  return [...curves.values()].map(({ metric, source, bySecond }) => ({
    metric,
    source,
    points: [...bySecond]
      .map(([seconds, value]) => ({ seconds, value }))
      .sort((a, b) => a.seconds - b.seconds),
  }));
}
