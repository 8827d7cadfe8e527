// Reads a page of Prometheus metrics: the text format 0.0.4, and OpenMetrics. Buckets of histograms and values that are no
// finite numbers are left out, since measurements.csv has no use for them.

interface PrometheusSample {
  /** Name and labels without needless spaces: `http_requests_total{method="post"}`. */
  series: string;
  value: number;
}

export interface PrometheusPage {
  /** In their order; no more than asked for. */
  samples: PrometheusSample[];
  /** How many more there were. */
  leftOut: number;
  /** Whether `# EOF` stands at the end, as OpenMetrics requires. */
  hasEnd: boolean;
}

const typeLine = /^#\s*TYPE\s+(\S+|"(?:[^"\\]|\\.)*")\s+(\w+)/;
const name = /[a-zA-Z_:][\w:]*/y;
const labelsStart = /\s*\{\s*/y;
/** `method="post"`, or the name of the series in quotes, as it stands there if it has other characters than usual. */
const label = /(?:([^\s="{},]+|"(?:[^"\\]|\\.)*")\s*=\s*)?("(?:[^"\\]|\\.)*")\s*(,\s*|(?=\}))/y;
const labelsEnd = /\}/y;
/** The value; behind it a moment in time, and an exemplar with labels of its own. */
const rest = /\s*([^\s#]+)(?:\s+[-+\d.eE]+)?(?:\s*#.*)?$/y;

export function parsePrometheusText(text: string, max: number): PrometheusPage {
  const types = new Map<string, string>();
  const page: PrometheusPage = { samples: [], leftOut: 0, hasEnd: false };
  for (const written of text.split('\n')) {
    const line = written.trim();
    if (line.startsWith('#')) {
      page.hasEnd = /^#\s*EOF$/.test(line);
      if (page.hasEnd) break;
      const [, of, type] = typeLine.exec(line) ?? [];
      if (of !== undefined) types.set(of, type!);
      continue;
    }
    const sample = line === '' ? undefined : readSample(line, types);
    if (sample === undefined) continue;
    if (page.samples.length < max) page.samples.push(sample);
    else page.leftOut++;
  }
  return page;
}

function readSample(line: string, types: ReadonlyMap<string, string>): PrometheusSample | undefined {
  const reader = new LineReader(line);
  let named = reader.take(name)?.[0] ?? '';
  const labels: string[] = [];
  if (reader.take(labelsStart) !== undefined) {
    for (let one = reader.take(label); one !== undefined; one = reader.take(label)) {
      const [, key, value = ''] = one;
      if (key !== undefined) labels.push(`${key}=${value}`);
      else if (named === '') named = value;
      else return undefined;
    }
    if (reader.take(labelsEnd) === undefined) return undefined;
  } else if (!/\s/.test(line.charAt(reader.at))) return undefined;
  const value = Number(reader.take(rest)?.[1] ?? Number.NaN);
  if (named === '' || !Number.isFinite(value) || isBucket(named, labels, types)) return undefined;
  const inside = named.startsWith('"') ? [named, ...labels] : labels;
  const series = `${named.startsWith('"') ? '' : named}${inside.length > 0 ? `{${inside.join(',')}}` : ''}`;
  return { series, value };
}

/** A gauge may have such a name, too: what counts is the type of its family, or the bound if no type is given. */
function isBucket(named: string, labels: readonly string[], types: ReadonlyMap<string, string>): boolean {
  const [, family, quote = ''] = /^(.*)_bucket("?)$/.exec(named) ?? [];
  if (family === undefined || types.has(named)) return false;
  const type = types.get(family + quote);
  return type === undefined
    ? labels.some((one) => one.startsWith('le='))
    : ['histogram', 'gaugehistogram'].includes(type);
}

class LineReader {
  at = 0;
  readonly #line: string;

  constructor(line: string) {
    this.#line = line;
  }

  /** What the sticky pattern matches here. */
  take(pattern: RegExp): RegExpExecArray | undefined {
    pattern.lastIndex = this.at;
    const match = pattern.exec(this.#line);
    if (match === null) return undefined;
    this.at = pattern.lastIndex;
    return match;
  }
}
