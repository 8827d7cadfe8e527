// Parses numbers and durations as people write them and as rkv prints them: `10k`, `1KB`, `3,511`, `1m30s`,
// `12.3 ms`.

/**
 * The suffixes of counts and sizes, in lower case. As in SI and IEC, k and KB mean 1000, and KiB means 1024.
 */
const factors: Readonly<Record<string, number>> = {
  '': 1,
  b: 1,
  k: 1e3,
  kb: 1e3,
  kib: 2 ** 10,
  m: 1e6,
  mb: 1e6,
  mib: 2 ** 20,
  g: 1e9,
  gb: 1e9,
  gib: 2 ** 30,
};

const plain = /^[+-]?(?:\d+(?:_\d+)*(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?/i;
/** Matches thousands separators. `0,500` does not match, because its comma is a decimal comma. */
const grouped = /^[+-]?[1-9]\d{0,2}(?:,\d{3})+(?:\.\d+)?/;

/** Parses a number such as `10k`, `1.5 MiB`, `1,234,568` or `1e6`. Returns undefined if it is invalid. */
export function readNumber(text: string): number | undefined {
  // Plain numbers take a fast path, because a trace has millions of them.
  if (/^\d+(?:\.\d+)?$/.test(text)) return Number(text);
  const trimmed = text.trim();
  const [digits] = grouped.exec(trimmed) ?? plain.exec(trimmed) ?? [];
  if (digits === undefined) return undefined;
  const unit = trimmed.slice(digits.length).trim().toLowerCase();
  if (!Object.hasOwn(factors, unit)) return undefined;
  // Without rounding, 1.1 times 1000 would be 1100.0000000000002.
  const value = Number((Number(digits.replace(/[,_]/g, '')) * factors[unit]!).toPrecision(15));
  return Number.isFinite(value) ? value : undefined;
}

/** Parses a rate with an optional unit, such as `10k`, `3,511 ops/s` or `1000/s`. */
export function readRate(text: string): number | undefined {
  return readNumber(text.replace(/\s*(?:ops|operations)?\s*\/\s*s(?:ec)?\s*$/i, ''));
}

const unitMs: Readonly<Record<string, number>> = {
  us: 0.001,
  µs: 0.001,
  ms: 1,
  s: 1000,
  sec: 1000,
  second: 1000,
  m: 60_000,
  min: 60_000,
  minute: 60_000,
  h: 3_600_000,
  hr: 3_600_000,
  hour: 3_600_000,
  d: 86_400_000,
  day: 86_400_000,
};

const spanPart = /(\d+(?:\.\d+)?)\s*([a-zµμ]*)\s*/iy;

/** Parses a duration such as `500ms`, `1.5m` or `1h 5m`. Returns milliseconds, or an error message. */
export function parseDurationMs(text: string): number | string {
  const trimmed = text.trim();
  let durationMs = 0;
  for (let at = 0; at < trimmed.length || at === 0; at = spanPart.lastIndex) {
    spanPart.lastIndex = at;
    const match = spanPart.exec(trimmed);
    if (match === null) return `"${text}" is not a duration; use for example 500ms, 5s, 1m30s or 1h`;
    const [, digits = '', unit = ''] = match;
    if (unit === '') return withoutUnit(text, digits);
    const factor = unitOf(unit);
    if (factor === undefined) return `"${text}" has the unknown unit "${unit}"; use ms, s, m or h`;
    durationMs += Number(digits) * factor;
  }
  return Number(durationMs.toPrecision(15));
}

function withoutUnit(text: string, digits: string): string {
  if (text.trim() === digits)
    return `"${text}" has no unit; write ${digits}s for seconds or ${digits}m for minutes`;
  return `"${text}" has no unit after ${digits}; write for example 1m30s`;
}

/** Returns the milliseconds in a unit. It accepts any case, plurals, and both Unicode forms of µ. */
function unitOf(unit: string): number | undefined {
  const name = unit.toLowerCase().replace('μ', 'µ');
  const one = Object.hasOwn(unitMs, name) ? name : name.replace(/s$/, '');
  return Object.hasOwn(unitMs, one) ? unitMs[one] : undefined;
}
