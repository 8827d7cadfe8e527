// How the figures of a run are written for people, in the report of a run and in its charts: rates that are never rounded
// to nothing, percentiles only where enough operations are behind them, and texts from stores on one line.

/** 1234567.8 is "1,234,568", 51.24 is "51.2", and 0.4 is "0.4": only a rate of zero is "0". */
export function formatRate(perSecond: number): string {
  if (perSecond >= 99.95) return Math.round(perSecond).toLocaleString('en-US');
  return String(Number(perSecond.toPrecision(3)));
}

/** Formats a share: 0.0523 is "5.2%" and 0.953 is "95%". With `signed`, a positive share gets a plus sign. */
export function percent(share: number, { signed = false } = {}): string {
  const value = share * 100;
  const rounded = Math.abs(value) < 10 ? Number(value.toPrecision(2)) : Math.round(value);
  const digits = rounded.toLocaleString('en-US', { maximumFractionDigits: 10 });
  return `${signed && share > 0 ? '+' : ''}${digits}%`;
}

/** `1 window`, `1,200 windows`. */
export function counted(count: number, noun: string): string {
  return `${count.toLocaleString('en-US')} ${noun}${count === 1 ? '' : 's'}`;
}

/** A percentile with fewer operations beyond it says more about those few than about the store. */
const operationsBeyondMin = 10;

/** The shares of operations below the percentiles of a run. */
export const percentileShares = { p50: 0.5, p95: 0.95, p99: 0.99, p999: 0.999, p9999: 0.9999 } as const;
export type Percentile = keyof typeof percentileShares;

/** Operations that a percentile needs: 20 for p50, 1,000 for p99, 10,000 for p999. */
export function operationsNeeded(percentile: Percentile): number {
  return Math.round(operationsBeyondMin / (1 - percentileShares[percentile]));
}

/** Whether so many operations are enough to quote the percentile. */
export function isSupported(percentile: Percentile, operations: number): boolean {
  return operations >= operationsNeeded(percentile);
}

/**
 * A text that came from a store or a driver, such as the page of a proxy, on one line of a report: without line ends, and
 * without characters that a terminal obeys.
 */
export function oneLine(text: string, lengthMax = 200): string {
  const line = text.replace(/\s*[\p{Cc}\p{Zl}\p{Zp}]+\s*/gu, ' ').trim();
  const characters = [...line];
  return characters.length <= lengthMax ? line : `${characters.slice(0, lengthMax).join('')}…`;
}
