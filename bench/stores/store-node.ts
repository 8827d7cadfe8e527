// One process that rkv started, with its port and temporary folder. It can be killed, paused and restarted.
import { once } from 'node:events';
import { connect } from 'node:net';
import { basename } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { redactText } from '../../platform/redact.js';
import { RkvError } from '../../platform/rkv-error.js';
import { GuardedFolder, type GuardedProcess } from './guarded-folder.js';
import type { StoreDefinition, StoreNodeOptions } from './store-definition.js';

const startMsMax = 120_000;
const pollMs = 10;
const logBytesKept = 1024 * 1024;

export interface NodeRequest extends Omit<StoreNodeOptions, 'folder'> {
  definition: StoreDefinition;
  /** The port that shows that the process is up, if it is not `port`. */
  listensOn?: number;
  /** A command that the server runs under, such as `taskset -c 0-3`. */
  prefix?: readonly string[] | undefined;
  /** Aborting this signal cancels the start. */
  signal?: AbortSignal | undefined;
  /** Called if the server exits by itself after it was ready. */
  onLost?(report: string): void;
}

export class StoreNode {
  readonly options: StoreNodeOptions;
  readonly #request: NodeRequest;
  readonly #folder: GuardedFolder;
  #process: GuardedProcess | undefined;
  #state: 'starting' | 'serving' | 'stopped' = 'starting';
  #isRemoved = false;

  /** Creates the folder. Call `stop` however the start ends. */
  constructor(request: NodeRequest) {
    const { program, host, port, peerPort, nodes, index, failureTimeoutMs, args, connections } = request;
    this.#request = request;
    this.#folder = new GuardedFolder(request.definition);
    this.options = {
      program,
      host,
      port,
      peerPort,
      nodes,
      index,
      failureTimeoutMs,
      args,
      connections,
      folder: this.#folder.path,
    };
  }

  /** Resolves when the server is ready. Rejects with an RkvError whose message ends with the server's log. */
  async start(): Promise<void> {
    await this.#initialize();
    await this.restart();
  }

  get pid(): number {
    return this.#process!.pid;
  }

  /** SIGSTOP pauses the server, and SIGCONT resumes it. */
  signal(name: NodeJS.Signals): void {
    this.#process?.signal(name);
  }

  /** Kills the server and keeps its data. */
  async kill(): Promise<void> {
    this.#state = 'stopped';
    this.signal('SIGKILL');
    await this.#process?.exited;
  }

  /**
   * Starts the server with the same port and data, killing it first if it is running. Resolves when the
   * server is ready.
   */
  async restart(waitMsMax = startMsMax): Promise<void> {
    const { definition, program, prefix = [], onLost } = this.#request;
    await this.kill();
    this.#throwIfStopped();
    this.#state = 'starting';
    const server = this.#folder.spawn([...prefix, program, ...definition.args(this.options)]);
    this.#process = server;
    await this.#waitFor(program, waitMsMax, async () => {
      const isReady = await this.#isReady();
      await this.throwIfExited();
      return isReady;
    });
    this.#state = 'serving';
    void server.exited.then((how) => {
      if (this.#state === 'serving') onLost?.(this.failure(`exited with ${how}`).message);
    });
  }

  async throwIfExited(): Promise<void> {
    if (this.#process?.isRunning === false)
      throw this.failure(`exited with ${await this.#process.exited} before it was ready`);
  }

  /** Stops the server and deletes its folder. */
  stop(): Promise<void> {
    this.#state = 'stopped';
    this.#isRemoved = true;
    return this.#folder.remove();
  }

  get #port(): number {
    return this.#request.listensOn ?? this.options.port;
  }

  /** When one node of a cluster fails to start, the others are stopped while they are still starting. */
  #throwIfStopped(): void {
    if (this.#isRemoved) throw new RkvError('the store has been stopped');
  }

  async #initialize(): Promise<void> {
    const command = await this.#request.definition.initialize?.(this.options);
    if (command?.[0] === undefined) return;
    this.#throwIfStopped();
    const running = this.#folder.spawn([...(this.#request.prefix ?? []), ...command]);
    await this.#waitFor(command[0], startMsMax, async () => !running.isRunning);
    const how = await running.exited;
    if (how !== 'code 0') throw this.failure(`exited with ${how}`, command[0]);
  }

  async #isReady(): Promise<boolean> {
    const socket = connect({ host: this.options.host, port: this.#port, timeout: 2000 });
    socket.once('timeout', () => socket.destroy(new Error('timed out')));
    try {
      await once(socket, 'connect').finally(() => socket.destroy());
      const answer = this.#request.definition.isReady?.(this.options) ?? true;
      // A check that hangs must not block Ctrl-C or the deadline.
      return await Promise.race([answer, sleep(2000, false, { ref: false })]);
    } catch {
      return false;
    }
  }

  async #waitFor(program: string, waitMsMax: number, isDone: () => Promise<boolean>): Promise<void> {
    const deadlineMs = performance.now() + waitMsMax;
    while (!(await isDone())) {
      this.#request.signal?.throwIfAborted();
      if (performance.now() > deadlineMs)
        throw this.failure(`was not ready on port ${this.#port} after ${waitMsMax / 1000} s`, program);
      await sleep(pollMs);
    }
  }

  /** Returns an error that ends with the server's log. `what` completes a sentence about the program. */
  failure(what: string, program = this.options.program): RkvError {
    const log = printable(() => this.#folder.logTail());
    const isDenied = this.#folder.owner !== undefined && /permission denied/i.test(log);
    const user = isDenied
      ? ' It refuses to run as root, so the user nobody must be able to read its files.'
      : '';
    const output = log === '' ? 'It printed nothing.' : `Its log ends with:\n${log.replace(/^/gm, '  ')}`;
    return new RkvError(`${basename(program)} ${what}.${user} ${output}`);
  }

  /** Returns the end of the server's output, including that of earlier starts. */
  log(): string {
    return printable(() => this.#folder.log(logBytesKept));
  }
}

/** Redacts a log and removes its control characters. A log that cannot be read is empty. */
function printable(read: () => string): string {
  try {
    return redactText(read()).replace(/[^\P{Cc}\n\t]/gu, '');
  } catch {
    return '';
  }
}
