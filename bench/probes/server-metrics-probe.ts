// Reads the Prometheus metrics of servers once per interval, for measurements.csv. A failure is reported once per server,
// and the next interval tries again; the load never waits for it.
import type { Results } from '../../results/schema.js';
import { withoutHttpLogin } from '../input/http-login.js';
import { type Measurement, textWithoutSecrets } from '../output/index.js';
import { parsePrometheusText } from './prometheus-text.js';

const timeoutMs = 1000;
/** Recorded series of one server; each is a row per interval. More than any store has beside its histograms. */
const seriesMax = 5000;
const bytesMax = 8 * 2 ** 20;
/** Some servers answer with OpenMetrics, or in binary, if they may choose. */
const accept =
  'text/plain;version=0.0.4, application/openmetrics-text;version=1.0.0;q=0.5, text/plain;q=0.3, */*;q=0.1';

interface ServerMetricsProbeOptions {
  urls: readonly string[];
  intervalMs: number;
  onSample(measurements: readonly Measurement[]): void;
  note(line: string): void;
}

type ServerMetrics = NonNullable<Results['serverMetrics']>[number];

interface WatchedServer {
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly outcome: ServerMetrics;
  isPending: boolean;
}

export class ServerMetricsProbe {
  readonly #options: ServerMetricsProbeOptions;
  readonly #servers: readonly WatchedServer[];
  readonly #end = new AbortController();
  #startedMs = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: ServerMetricsProbeOptions) {
    this.#options = options;
    this.#servers = options.urls.map(watchedServer);
  }

  /** `startedMs` is the start of the run as a reading of `performance.now()`. */
  start(startedMs: number): void {
    if (this.#servers.length === 0) return;
    this.#startedMs = startedMs;
    this.#timer = setInterval(() => this.#readAll(), this.#options.intervalMs);
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#end.abort();
  }

  /** What was recorded of each server, and what was not. */
  outcomes(): ServerMetrics[] {
    return this.#servers.map(({ outcome }) => outcome);
  }

  #readAll(): void {
    for (const server of this.#servers) {
      if (server.isPending) continue;
      server.isPending = true;
      void this.#read(server).finally(() => {
        server.isPending = false;
      });
    }
  }

  async #read({ url, headers, outcome }: WatchedServer): Promise<void> {
    const elapsedSeconds = Math.max(0, (performance.now() - this.#startedMs) / 1000);
    try {
      const signal = AbortSignal.any([this.#end.signal, AbortSignal.timeout(timeoutMs)]);
      const response = await fetch(url, { signal, headers });
      if (!response.ok) throw new Error(`status ${response.status}`);
      const text = await response.text();
      if (this.#end.signal.aborted) return;
      const { samples, leftOut } = readPage(text, response.headers.get('content-type') ?? '');
      outcome.series = Math.max(outcome.series, samples.length);
      outcome.leftOut = Math.max(outcome.leftOut, leftOut);
      this.#options.onSample(
        samples.map(({ series, value }) => ({
          elapsedSeconds,
          source: outcome.url,
          metric: series,
          unit: '',
          value,
        })),
      );
    } catch (error) {
      if (this.#end.signal.aborted) return;
      outcome.failed++;
      if (outcome.problem !== null) return;
      outcome.problem = reasonOf(error);
      this.#options.note(`No metrics from ${outcome.url} (${outcome.problem}); rkv keeps trying.`);
    }
  }
}

function watchedServer(given: string): WatchedServer {
  const { url, headers } = withoutHttpLogin(given);
  const [address = '', query] = url.split('?', 2);
  const shown = query === undefined ? address : `${address}?${textWithoutSecrets(query)}`;
  return {
    url,
    headers: { accept, ...headers },
    outcome: { url: shown, series: 0, leftOut: 0, failed: 0, problem: null },
    isPending: false,
  };
}

/** Throws an Error that says why the answer has no metrics. */
function readPage(text: string, contentType: string) {
  if (text.length > bytesMax) throw new Error(`more than ${bytesMax} bytes`);
  const page = parsePrometheusText(text, seriesMax);
  if (/openmetrics/i.test(contentType) && !page.hasEnd) throw new Error('the answer ends too early');
  if (page.samples.length === 0 && !/^\s*(#|$)/.test(text)) {
    const type = contentType.split(';')[0] || 'something';
    throw new Error(`it answers ${type}, not Prometheus’ text; the path is often /metrics`);
  }
  return page;
}

/** `fetch` says only that it failed, and its cause says why. */
function reasonOf(error: unknown): string {
  const { message, cause } = error as Error;
  const { code, message: why = '' } = (cause ?? {}) as NodeJS.ErrnoException;
  return why === '' && code === undefined ? message : `${message}: ${why || code}`;
}
