/** The log: one line per event on standard error, as JSON for programs or as text for people. */
import { format as formatArguments } from 'node:util';
import type { LogEvent } from '../environment.js';

export const logLevels = ['debug', 'info', 'warn', 'error'] as const;
export type LogLevel = (typeof logLevels)[number];

export const logFormats = ['json', 'text'] as const;
export type LogFormat = (typeof logFormats)[number];

export interface LogOptions {
  /** Lowest level to write; default: info. */
  readonly level?: LogLevel;
  /** Default: json. */
  readonly format?: LogFormat;
  readonly write?: (line: string) => void;
}

/** Returns a function that writes events, each with the time and the name of the node. */
export function logLines(node: string, options: LogOptions = {}): (event: LogEvent) => void {
  const { level: lowest = 'info', format = 'json', write = (line) => process.stderr.write(line) } = options;
  const lineOf = format === 'json' ? jsonLine : textLine;
  return (event) => {
    if (logLevels.indexOf(event.level) < logLevels.indexOf(lowest)) return;
    write(`${lineOf(new Date().toISOString(), node, event)}\n`);
  };
}

/**
 * Turns what libraries and user modules print with `console`, and Node.js warnings, into log events, so that every line on
 * standard error has the log's format. This changes global state: call it only in a process that rkv owns.
 */
export function logLibraryOutput(log: (event: LogEvent) => void): void {
  const limited = new RateLimitedLog(log);
  const write = (...parts: unknown[]) =>
    limited.log({ level: 'warn', event: 'library-output', text: formatArguments(...parts) });
  // Node.js prints its own warnings through console.error, too.
  console.error = write;
  console.warn = write;
}

function jsonLine(time: string, node: string, event: LogEvent): string {
  return JSON.stringify({ time, node, ...event });
}

/** `time LEVEL node event detail=value ...`; values with blanks, quotes or control characters are quoted as in JSON. */
function textLine(time: string, node: string, { level, event, ...details }: LogEvent): string {
  const pairs = Object.entries(details).map(([name, value]) => `${name}=${quoted(String(value))}`);
  return [time, level.toUpperCase().padEnd(5), node, event, ...pairs].join(' ');
}

function quoted(text: string): string {
  return /^[^\s"\p{Cc}]+$/u.test(text) ? text : JSON.stringify(text);
}

/** The shortest time between two lines for the same event. */
const repeatMs = 10_000;
/** Different events to remember; beyond that, all are forgotten. */
const eventsMax = 256;

/**
 * Writes each different event at most once in 10 s, because strangers must not be able to fill the disk with log lines.
 * The next line has the number of events left out, as `untold`.
 */
export class RateLimitedLog {
  readonly #written = new Map<string, { atMs: number; untold: number }>();
  readonly #write: (event: LogEvent) => void;
  readonly #nowMs: () => number;

  constructor(write: (event: LogEvent) => void, nowMs: () => number = () => performance.now()) {
    this.#write = write;
    this.#nowMs = nowMs;
  }

  log(event: LogEvent): void {
    const key = JSON.stringify(event);
    const nowMs = this.#nowMs();
    const former = this.#written.get(key);
    if (former !== undefined && nowMs - former.atMs < repeatMs) {
      former.untold++;
      return;
    }
    if (this.#written.size >= eventsMax) this.#written.clear();
    this.#written.set(key, { atMs: nowMs, untold: 0 });
    this.#write(former === undefined || former.untold === 0 ? event : { ...event, untold: former.untold });
  }
}
