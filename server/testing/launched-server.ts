/** A real `rkv server` process that a test harness can launch, stop and kill. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { fileURLToPath } from 'node:url';
import { RkvClient } from '../client/index.js';

const mainDefault = fileURLToPath(new URL('../../bin/main.js', import.meta.url));
const pollMs = 50;
const outputCharactersMax = 4000;

export interface LaunchOptions {
  /** The client port. */
  readonly port: number;
  /** The script to run. Defaults to `bin/main.js` of this build. */
  readonly main?: string;
  /** Additional flags for `rkv server`. */
  readonly flags: readonly string[];
  /** A file descriptor for the server's output. Without one, the tail of the output is kept in `output`. */
  readonly log?: number | undefined;
  /**
   * The Unix group ID to run as, which lets a firewall identify the server's packets. Defaults to the group
   * of this process.
   */
  readonly group?: number | undefined;
  /**
   * Keeps the terminal's Ctrl-C from reaching the server. The server is still killed when this process exits.
   */
  readonly isDetached?: boolean;
  /** Called when the server exits for any reason. */
  onExit?(how: string): void;
}

export class LaunchedServer {
  readonly port: number;
  /** The tail of the server's output. */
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

  /** Resolves when the server is serving clients or has exited. */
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

  /**
   * Terminates the process, even if it is paused. Resolves after it has exited, with the signal that ended
   * it.
   */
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
 * Returns an unused loopback port below the ephemeral range, so that no outgoing connection can take the port
 * while the server is down.
 */
export async function freePort(): Promise<number> {
  // Each port is handed out only once, even to concurrent callers.
  for (;;) {
    const range = Number(process.env.VITEST_POOL_ID ?? 0) % 8;
    const port = 20_000 + range * portsPerRange + (portsTried++ % portsPerRange);
    if (await isFree(port)) return port;
  }
}

/** Each test worker has a separate port range. Processes that share a range start at different offsets. */
const portsPerRange = 1500;
let portsTried = (process.pid % 100) * 10;

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}
