/** One real `rkv server` of a chaos run, on its own disk and ports, which can be killed, paused and restarted. */
import { execFileSync } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, rmSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RkvClient } from '../../client/index.js';
import { LaunchedServer } from '../launched-server.js';
import { LoopDisk } from '../power-loss/loop-disk.js';

const startTimeoutMs = 180_000;
const stopTimeoutMs = 30_000;

interface ChaosNodeOptions {
  readonly number: number;
  readonly clientPort: number;
  readonly linkPort: number;
  readonly disk: ChaosDisk;
  readonly ringSize: number;
  readonly durability: string;
  readonly consistency: string;
  /** The group id by which the firewall identifies its packets; undefined for that of this process. */
  readonly group: number | undefined;
  /** Where its log goes; later starts append to it. */
  readonly logFile: string;
}

export class ChaosNode {
  readonly name: string;
  readonly options: ChaosNodeOptions;
  /** It has been stopped with SIGSTOP. */
  isPaused = false;
  /** It should run: if it ends now, that is a failure. */
  isWanted = false;
  #server: LaunchedServer | undefined;
  readonly #onUnwantedEnd: (node: ChaosNode, how: string) => void;

  constructor(options: ChaosNodeOptions, onUnwantedEnd: (node: ChaosNode, how: string) => void) {
    this.options = options;
    this.name = `node${options.number}@127.0.0.1`;
    this.#onUnwantedEnd = onUnwantedEnd;
  }

  get isRunning(): boolean {
    return this.#server?.isRunning === true;
  }

  /** Resolves when it serves clients, or has ended again; it may be killed meanwhile. */
  async start(): Promise<void> {
    const { clientPort, linkPort, disk, ringSize, durability, consistency, group, logFile } = this.options;
    const flags = ['--name', this.name, '--link-port', `${linkPort}`]
      .concat(['--ring-size', `${ringSize}`, '--data-dir', disk.dataDirectory])
      .concat(['--durability', durability, '--consistency', consistency]);
    const log = openSync(logFile, 'a');
    try {
      const server = new LaunchedServer({
        port: clientPort,
        flags,
        log,
        group,
        // An interrupted run still reads every key from it.
        isDetached: true,
        onExit: (how) => {
          if (this.#server === server && this.isWanted) this.#onUnwantedEnd(this, how);
        },
      });
      this.#server = server;
    } finally {
      closeSync(log);
    }
    this.isWanted = true;
    await this.#server.untilServing(startTimeoutMs);
  }

  /** Connects; the replies of a paused node come when it goes on. */
  connect(timeoutMs: number): Promise<RkvClient> {
    return RkvClient.connect({ host: '127.0.0.1', port: this.options.clientPort, timeoutMs });
  }

  pause(): void {
    this.isPaused = true;
    this.#server?.signal('SIGSTOP');
  }

  resume(): void {
    this.isPaused = false;
    this.#server?.signal('SIGCONT');
  }

  /** Resolves when nothing of the process is left. */
  async kill(): Promise<void> {
    await this.#end('SIGKILL');
  }

  /** As an operator stops it; resolves with false if it had to be killed. */
  async terminate(): Promise<boolean> {
    const timer = setTimeout(() => this.#server?.signal('SIGKILL'), stopTimeoutMs);
    const signal = await this.#end('SIGTERM');
    clearTimeout(timer);
    return signal !== 'SIGKILL';
  }

  async #end(signal: NodeJS.Signals): Promise<NodeJS.Signals | null> {
    this.isWanted = false;
    this.isPaused = false;
    return (await this.#server?.end(signal)) ?? null;
  }
}

/** Where a node keeps its data: a disk that can lose its power and be filled up, or a plain folder that cannot. */
export interface ChaosDisk {
  readonly dataDirectory: string;
  /** What was not flushed is lost; its server must have ended. */
  losePower(): void;
  /** Takes all the space that is left, or gives it back. */
  setFull(isFull: boolean): void;
  remove(): void;
}

export function loopChaosDisk(): ChaosDisk {
  const disk = new LoopDisk();
  disk.mount();
  const filler = join(disk.path, 'filler');
  return {
    dataDirectory: join(disk.path, 'data'),
    losePower: () => {
      disk.losePower();
      disk.mount();
      // The removal of the file may be lost with the power.
      rmSync(filler, { force: true });
    },
    setFull: (isFull) => {
      if (!isFull) {
        rmSync(filler, { force: true });
        return;
      }
      const { bavail, bsize } = statfsSync(disk.path);
      // A few blocks are left over for the file system's own bookkeeping, and gone with the next write.
      const bytes = Math.max(1, bavail - 8) * bsize;
      execFileSync('fallocate', ['-l', `${bytes}`, filler], { stdio: 'ignore' });
    },
    remove: () => disk.remove(),
  };
}

export function folderChaosDisk(): ChaosDisk {
  const folder = mkdtempSync(join(tmpdir(), 'rkv-chaos-data-'));
  const cannot = (): never => {
    throw new Error('a plain folder loses no power and cannot be filled up');
  };
  return {
    dataDirectory: join(folder, 'data'),
    losePower: cannot,
    setFull: cannot,
    remove: () => rmSync(folder, { recursive: true, force: true }),
  };
}
