// Simulates the operations of a run from a model of the store, and records them as a load thread does.
import { FineCounts, FineSeries, fineSliceMs } from '../fine-series.js';
import { LatencyHistogram } from '../latency-histogram.js';
import type { Xoshiro128 } from '../random/index.js';

export interface RunModel {
  readonly seconds: number;
  /** In a closed loop, throughput follows the store's speed. In an open loop, only latency does. */
  readonly loop: 'open' | 'closed';
  /** The standard deviation of the logarithm of the speed, and its correlation from one slice to the next. */
  readonly noise: number;
  readonly correlation: number;
  /** The store's speed at a position in the run from 0 to 1. 1 is normal, and 0 is a stall. */
  speed?(position: number): number;
}

/** At normal speed, a run has this rate, and lognormal latencies with this median and spread. */
export const modelRate = 1000;
export const modelMedianMs = 1;
export const modelSpread = 0.3;

export function simulatedRun(
  random: Xoshiro128,
  { seconds, loop, noise, correlation, speed = () => 1 }: RunModel,
) {
  const uniform = (): number => (random.next() + 0.5) / 2 ** 32;
  const normal = (): number => Math.sqrt(-2 * Math.log(uniform())) * Math.cos(2 * Math.PI * uniform());
  const counts = new FineCounts();
  const latencies = new LatencyHistogram();
  const slices = (seconds * 1000) / fineSliceMs;
  const perSlice = (modelRate * fineSliceMs) / 1000;
  let [level, stalled] = [noise * normal(), 0];
  for (let slice = 0; slice < slices; slice++) {
    level = correlation * level + noise * Math.sqrt(1 - correlation ** 2) * normal();
    const now = speed(slice / slices) * Math.exp(level);
    stalled = now === 0 ? stalled + 1 : stalled;
    if (now === 0) continue;
    const count = loop === 'open' ? perSlice * (1 + stalled) : Math.floor(perSlice * now + uniform());
    for (let i = 0; i < count; i++) {
      const waitedMs = loop === 'open' ? Math.floor(i / perSlice) * fineSliceMs : 0;
      const us = 1000 * (waitedMs + (modelMedianMs * Math.exp(modelSpread * normal())) / now);
      counts.record(slice * fineSliceMs * 1000, us);
      latencies.record(us);
    }
    stalled = 0;
  }
  const series = new FineSeries({ fromMs: 0, toMs: seconds * 1000 });
  series.add(counts.take());
  return { ...series.until(seconds * 1000), latencies, opsPerSecond: latencies.count / seconds };
}
