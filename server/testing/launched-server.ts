/** A real `rkv server` as a process of its own, which a test rig launches, stops and kills. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { fileURLToPath } from 'node:url';
import { RkvClient } from '../client/index.js';

const mainDefault = fileURLToPath(new URL('../../bin/main.js', import.meta.url));
const pollMs = 50;
const outputCharactersMax = 4000;

export interface LaunchOptions {
  /** Where clients reach it. */
  readonly port: number;
  /** The program to run; default: that of this build. */
  readonly main?: string;
  /** Further flags of `rkv server`. */
  readonly flags: readonly string[];
  /** A file descriptor for what it prints; without it, the end of that is kept in `output`. */
  readonly log?: number | undefined;
  /** The group that it runs in, by which a firewall identifies its packets; default: that of this process. */
  readonly group?: number | undefined;
  /** The terminal's Ctrl-C does not reach it. It is killed when this process exits. */
  readonly isDetached?: boolean;
  /** Called when it has ended, for whatever reason. */
  onExit?(how: string): void;
}

export class LaunchedServer {
  readonly port: number;
  /** The end of what it printed. */
  output = '';
  readonly #process: ChildProcess;

  constructor({ port, main = mainDefault, flags, log, group, isDetached = false, onExit }: LaunchOptions) {
    this.port = port;
    this.#process = spawn(process.execPath, [main, 'server', '--port', `${port}`, ...flags], {
      stdio: ['ignore', log ?? 'ignore', log ?? 'pipe'],
      detached: isDetached,
      ...(group === undefined ? {} : { gid: group }),
    });
    if (isDetached) killAtExit(this.#process);
    this.#process.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.output = (this.output + text).slice(-outputCharactersMax);
    });
    this.#process.once('exit', (code, signal) => onExit?.(signal ?? `exit code ${code}`));
  }

  get isRunning(): boolean {
    return this.#process.exitCode === null && this.#process.signalCode === null;
  }

  /** Resolves when it serves clients, or has ended. */
  async untilServing(timeoutMs: number): Promise<void> {
    const deadlineMs = performance.now() + timeoutMs;
    while (this.isRunning) {
      if (performance.now() > deadlineMs)
        throw new Error(`the server on port ${this.port} did not serve within ${timeoutMs} ms`);
      try {
        const client = await RkvClient.connect({ host: '127.0.0.1', port: this.port, timeoutMs: 1000 });
        try {
          await client.send('PING');
          return;
        } finally {
          client.close();
        }
      } catch {
        await new Promise((resolve) => setTimeout(resolve, pollMs));
      }
    }
  }

  signal(name: NodeJS.Signals): void {
    this.#process.kill(name);
  }

  /** Ends a stopped process, too. Resolves, when nothing of it is left, with the signal that ended it. */
  async end(signal: NodeJS.Signals): Promise<NodeJS.Signals | null> {
    if (!this.isRunning) return null;
    const ended = once(this.#process, 'exit') as Promise<[number | null, NodeJS.Signals | null]>;
    this.signal(signal);
    this.signal('SIGCONT');
    return (await ended)[1];
  }
}

let detached: Set<ChildProcess> | undefined;

function killAtExit(child: ChildProcess): void {
  if (detached === undefined) {
    detached = new Set();
    process.once('exit', () => {
      for (const one of detached!) one.kill('SIGKILL');
    });
  }
  detached.add(child);
  child.once('exit', () => detached!.delete(child));
}

/**
 * A loopback port that nothing listens on. The ports lie below those that the system gives to connections: otherwise
 * one might be taken while its server is down.
 */
export async function freePort(): Promise<number> {
  // Each number is given out once, also to callers at the same time.
  for (;;) {
    const range = Number(process.env.VITEST_POOL_ID ?? 0) % 8;
    const port = 20_000 + range * portsPerRange + (portsTried++ % portsPerRange);
    if (await isFree(port)) return port;
  }
}

/** Each worker of the test runner has its own range. Processes that share one start at different places. */
const portsPerRange = 1500;
let portsTried = (process.pid % 100) * 10;

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}
