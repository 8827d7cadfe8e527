// One server process that rkv started, with its port and temporary folder. It can be killed, paused and restarted.
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { basename } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { RkvError, reasonOf } from '../../platform/rkv-error.js';
import { redactText } from '../output/index.js';
import { GuardedFolder, type GuardedProcess } from './guarded-folder.js';
import type { StoreDefinition, StoreNodeOptions } from './store-definition.js';

const host = '127.0.0.1';
/** These ports are below the ephemeral range, so no outgoing connection takes one while its server is down. */
const ports = { from: 10_000, to: 30_000 };
const portAttemptsMax = 100;
const startAttemptsMax = 3;
const startMsMax = 120_000;
const pollMs = 10;

export interface NodeRequest extends Pick<StoreNodeOptions, 'program' | 'args' | 'connections'> {
  definition: StoreDefinition;
  /** A command that the server runs under, such as `taskset -c 0-3`. */
  prefix?: readonly string[] | undefined;
  /** Aborting this signal cancels the start. */
  signal?: AbortSignal | undefined;
  /** Returns an unused port. The default picks one at random. */
  freePort?(): Promise<number>;
  /** Called if the server exits by itself after it was ready. */
  onLost?(report: string): void;
}

export class StoreNode {
  readonly options: StoreNodeOptions;
  readonly #request: NodeRequest;
  readonly #folder: GuardedFolder;
  #process: GuardedProcess | undefined;
  #state: 'starting' | 'serving' | 'stopped' = 'starting';

  private constructor(request: NodeRequest, port: number, peerPort: number) {
    const { definition, program, args, connections } = request;
    this.#request = request;
    this.#folder = new GuardedFolder(definition);
    this.options = { program, host, port, peerPort, folder: this.#folder.path, args, connections };
  }

  /**
   * Resolves when the server is ready. On failure, it cleans up and rejects with an RkvError whose message
   * ends with the server's log.
   */
  static async start(request: NodeRequest): Promise<StoreNode> {
    const { freePort = randomFreePort } = request;
    for (let attempt = 1; ; attempt++) {
      const node = new StoreNode(request, await freePort(), await freePort());
      try {
        await node.#initialize();
        await node.restart();
        return node;
      } catch (error) {
        await node.stop();
        // Another program can take the port between the check and the server's start.
        if (attempt < startAttemptsMax && /address already in use/i.test(reasonOf(error))) continue;
        if (error instanceof RkvError) throw error;
        throw new RkvError(`${request.definition.name} could not be started: ${reasonOf(error)}`);
      }
    }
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
  async restart(): Promise<void> {
    const { definition, program, prefix = [], onLost } = this.#request;
    await this.kill();
    this.#state = 'starting';
    const server = this.#folder.spawn([...prefix, program, ...definition.args(this.options)]);
    this.#process = server;
    await this.#waitFor(program, async () => {
      const isReady = await this.#isReady();
      if (!server.isRunning)
        throw this.#failure(program, `exited with ${await server.exited} before it was ready`);
      return isReady;
    });
    this.#state = 'serving';
    void server.exited.then((how) => {
      if (this.#state === 'serving') onLost?.(this.#failure(program, `exited with ${how}`).message);
    });
  }

  /** Stops the server and deletes its folder. */
  stop(): Promise<void> {
    this.#state = 'stopped';
    return this.#folder.remove();
  }

  async #initialize(): Promise<void> {
    const command = await this.#request.definition.initialize?.(this.options);
    if (command?.[0] === undefined) return;
    const running = this.#folder.spawn(command);
    await this.#waitFor(command[0], async () => !running.isRunning);
    const how = await running.exited;
    if (how !== 'code 0') throw this.#failure(command[0], `exited with ${how}`);
  }

  async #isReady(): Promise<boolean> {
    const socket = connect(this.options.port, host);
    try {
      await once(socket, 'connect').finally(() => socket.destroy());
      const answer = this.#request.definition.isReady?.(this.options) ?? true;
      // A check that hangs must not block Ctrl-C or the deadline.
      return await Promise.race([answer, sleep(2000, false, { ref: false })]);
    } catch {
      return false;
    }
  }

  async #waitFor(program: string, isDone: () => Promise<boolean>): Promise<void> {
    const deadlineMs = performance.now() + startMsMax;
    while (!(await isDone())) {
      this.#request.signal?.throwIfAborted();
      if (performance.now() > deadlineMs)
        throw this.#failure(
          program,
          `was not ready on port ${this.options.port} after ${startMsMax / 1000} s`,
        );
      await sleep(pollMs);
    }
  }

  #failure(program: string, what: string): RkvError {
    const log = this.#log();
    const isDenied = this.#folder.owner !== undefined && /permission denied/i.test(log);
    const user = isDenied
      ? ' It refuses to run as root, so the user nobody must be able to read its files.'
      : '';
    const output = log === '' ? 'It printed nothing.' : `Its log ends with:\n${log.replace(/^/gm, '  ')}`;
    return new RkvError(`${basename(program)} ${what}.${user} ${output}`);
  }

  #log(): string {
    try {
      return redactText(this.#folder.logTail()).replace(/[^\P{Cc}\n\t]/gu, '');
    } catch {
      return '';
    }
  }
}

async function randomFreePort(): Promise<number> {
  for (let attempt = 1; ; attempt++) {
    const port = randomInt(ports.from, ports.to);
    const server = createServer().listen(port, host);
    try {
      await once(server, 'listening');
      await once(server.close(), 'close');
      return port;
    } catch (error) {
      if (attempt === portAttemptsMax)
        throw new RkvError(`found no free port for the store (${reasonOf(error)})`);
    }
  }
}
