// Times, numbers, colours and small bars as people read them, the same on every machine whatever its locale.
import pc from 'picocolors';

/** 61500 is "1m 1.5s"; for messages and the live view. */
export function formatDurationMs(durationMs: number): string {
  if (durationMs === Number.POSITIVE_INFINITY) return 'unlimited time';
  if (durationMs < 1000) return `${Math.round(durationMs)}ms`;
  const hours = Math.floor(durationMs / 3_600_000);
  const minutes = Math.floor((durationMs % 3_600_000) / 60_000);
  const seconds = Math.round((durationMs % 60_000) / 100) / 10;
  const parts = [];
  if (hours > 0) parts.push(`${hours}h`);
  if (minutes > 0) parts.push(`${minutes}m`);
  if (seconds > 0 || parts.length === 0) parts.push(`${seconds}s`);
  return parts.join(' ');
}

/** 1234567.8 is "1,234,568". */
export function formatCount(value: number): string {
  return String(Math.round(value)).replace(/\B(?=(\d{3})+(?!\d))/g, ',');
}

/** Milliseconds with a fitting unit and three figures: 0.0534 is "53.4 µs", 12.3456 is "12.3 ms". */
export function formatLatencyMs(ms: number): string {
  if (ms < 0.9995) return `${threeFigures(ms * 1000)} µs`;
  if (ms < 999.5) return `${threeFigures(ms)} ms`;
  return `${threeFigures(ms / 1000)} s`;
}

/** The same for a percentile, whose resolution is one microsecond. */
export function formatPercentileMs(ms: number): string {
  return ms <= 0.001 ? '≤1 µs' : formatLatencyMs(ms);
}

export function formatBytes(bytes: number): string {
  return bytes < 2 ** 30 ? `${Math.round(bytes / 2 ** 20)} MiB` : `${(bytes / 2 ** 30).toFixed(2)} GiB`;
}

function threeFigures(value: number): string {
  if (value >= 99.95) return value.toFixed(0);
  return value >= 9.995 ? value.toFixed(1) : value.toFixed(2);
}

type Colours = ReturnType<typeof pc.createColors>;

/** Colours if the stream is a terminal; for a pipe, a file or a log of CI only with FORCE_COLOR. */
export function coloursFor(stream: { isTTY?: boolean }): Colours {
  const { NO_COLOR = '', FORCE_COLOR = '', TERM } = process.env;
  const isWanted = FORCE_COLOR !== '' || (stream.isTTY === true && TERM !== 'dumb');
  return pc.createColors(NO_COLOR === '' && isWanted);
}

const bars = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];

/** Counts as a row of small bars, from zero to the highest: a stall is a gap. */
export function countSparkline(values: readonly number[]): string {
  const greatest = Math.max(...values, Number.MIN_VALUE);
  return values.map((value) => barAt(value / greatest)).join('');
}

/**
 * Latencies, on a logarithmic scale from the least to the greatest, of ten to one at least, so that what is usual stays low. A
 * value that is not there is a blank.
 */
export function latencySparkline(valuesMs: readonly (number | undefined)[]): string {
  const known = valuesMs.filter((value) => value !== undefined);
  const least = Math.max(Math.min(...known), 0.001);
  const span = Math.log(Math.max(10, Math.max(...known) / least));
  return valuesMs
    .map((value) => (value === undefined ? ' ' : barAt(Math.log(Math.max(1, value / least)) / span)))
    .join('');
}

function barAt(share: number): string {
  return bars[Math.min(bars.length - 1, Math.floor(share * bars.length))]!;
}

/** Where a store listens; a unix socket or an embedded store has a path and the port 0. */
export function formatEndpoint({ host, port }: { host: string; port: number }): string {
  if (port === 0) return host;
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}
