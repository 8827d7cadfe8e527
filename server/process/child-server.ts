/**
 * One forked server process, as its launcher sees it: the messages between the two, the last lines of its standard
 * error, and its end. Both sides parse what they receive. `server-process.ts` is the other side.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import * as z from 'zod';
import { consistencies } from '../coordinator/index.js';
import type { NodeLimits } from '../node-options.js';
import { ServerError } from '../server-error.js';
import type { DataOptions } from './node-storage.js';

/** The only argument of a server process, as JSON. */
export const processOptionsSchema = z.strictObject({
  name: z.string(),
  host: z.string(),
  clientPort: z.int(),
  linkPort: z.int(),
  // Options of a storage engine are the engine's to check.
  data: z.custom<DataOptions>((value) => typeof value === 'object' && value !== null).optional(),
  /** The file with the user's commands. */
  vnode: z.string().optional(),
});
export type ProcessOptions = z.infer<typeof processOptionsSchema>;

/** From the launcher. */
export const launcherMessageSchema = z.discriminatedUnion('kind', [
  /** The ports of all members are known: begin. */
  z.strictObject({
    kind: z.literal('members'),
    clusterId: z.string(),
    ringSize: z.int().optional(),
    quorum: z.strictObject({ n: z.int(), r: z.int(), w: z.int() }),
    consistency: z.enum(consistencies),
    members: z.array(
      z.strictObject({ name: z.string(), host: z.string(), clientPort: z.int(), linkPort: z.int() }),
    ),
    readyTimeoutMs: z.number(),
    limits: z.custom<Partial<NodeLimits>>((value) => typeof value === 'object' && value !== null).optional(),
  }),
  /** Refuse new requests, and finish the open ones. */
  z.strictObject({ kind: z.literal('drain') }),
]);
type LauncherMessage = z.infer<typeof launcherMessageSchema>;

/** From a server process. */
const serverMessageSchema = z.discriminatedUnion('kind', [
  /** Its ports are open. */
  z.strictObject({ kind: z.literal('listening'), clientPort: z.int(), linkPort: z.int() }),
  /** Its links are up, except to the missing members. */
  z.strictObject({ kind: z.literal('ready'), missing: z.array(z.string()) }),
  /** Its clients have all their replies. */
  z.strictObject({ kind: z.literal('drained') }),
  /** It cannot continue, and ends. */
  z.strictObject({ kind: z.literal('failed'), message: z.string() }),
]);
export type ServerMessage = z.infer<typeof serverMessageSchema>;

export interface ChildExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  /** The last lines of its standard error. */
  readonly errorLines: readonly string[];
}

/** Lines of standard error that are kept, to explain the end of a process. */
const errorLinesMax = 20;
/** Longer than `drainTimeoutMs` of the server. */
const drainedTimeoutMs = 10_000;
/** The time between SIGTERM and SIGKILL. */
const stopTimeoutMs = 3000;

export class ChildServer {
  readonly name: string;
  readonly host: string;
  readonly #process: ChildProcess;
  readonly #onLog: (line: string) => void;
  readonly #errorLines: string[] = [];
  readonly #exit: Promise<ChildExit>;
  #rest = '';
  #hasExited = false;
  #onMessage: ((message: ServerMessage) => void) | undefined;
  #waiting: ServerMessage[] = [];

  /** `onLog` gets each line that the process writes to standard error. */
  constructor(options: ProcessOptions, secret: string, onLog: (line: string) => void = () => {}) {
    this.name = options.name;
    this.host = options.host;
    this.#onLog = onLog;
    const entry = fileURLToPath(new URL('./server-process.js', import.meta.url));
    this.#process = fork(entry, [JSON.stringify(options)], {
      // Without the loaders, debuggers and profilers of the launcher.
      // V8 would take a server that allocates little for idle, and stop it for full collections 8 s after its start.
      execArgv: ['--no-memory-reducer'],
      // Not an argument: every user of the machine can read those.
      env: { ...environmentOf(options), RKV_CLUSTER_SECRET: secret },
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    this.#process.stderr?.setEncoding('utf8').on('data', (text: string) => this.#keepErrors(text));
    this.#process.on('message', (message) => this.#receive(serverMessageSchema.parse(message)));
    this.#exit = new Promise((resolve) => {
      const end = (code: number | null, signal: NodeJS.Signals | null) => {
        this.#hasExited = true;
        resolve({ code, signal, errorLines: this.#lastErrors() });
      };
      // After 'close' standard error has been read to its end.
      this.#process.once('close', end);
      this.#process.once('error', (error) => {
        this.#errorLines.push(error.message);
        if (this.#process.pid === undefined) end(null, null);
      });
    });
  }

  get pid(): number {
    return this.#process.pid ?? -1;
  }

  get hasExited(): boolean {
    return this.#hasExited;
  }

  get exited(): Promise<ChildExit> {
    return this.#exit;
  }

  send(message: LauncherMessage): void {
    if (this.#process.connected) this.#process.send(message);
  }

  /** The next report of a kind; rejects with a ServerError if the process fails, dies or takes too long. */
  async report<K extends ServerMessage['kind']>(
    kind: K,
    timeoutMs: number,
  ): Promise<Extract<ServerMessage, { kind: K }>> {
    let timer: NodeJS.Timeout | undefined;
    const timeout = new Promise<never>((_, reject) => {
      timer = setTimeout(
        () => reject(new ServerError('not-ready', `${this.name} was not ${kind} after ${timeoutMs} ms.`)),
        timeoutMs,
      );
    });
    try {
      const message = await Promise.race([this.#next(), this.#death(), timeout]);
      if (message.kind === 'failed') throw new ServerError('process-died', message.message);
      if (message.kind !== kind)
        throw new ServerError('process-died', `${this.name} reported ${message.kind} instead of ${kind}.`);
      return message as Extract<ServerMessage, { kind: K }>;
    } finally {
      clearTimeout(timer);
      this.#onMessage = undefined;
    }
  }

  signal(signal: NodeJS.Signals): void {
    if (!this.#hasExited) this.#process.kill(signal);
  }

  /** Lets the server finish open requests; resolves when it has, or has ended, or takes too long. */
  async drain(): Promise<void> {
    if (this.#hasExited) return;
    this.#process.kill('SIGCONT');
    this.send({ kind: 'drain' });
    await this.report('drained', drainedTimeoutMs).catch(() => {});
  }

  /** Ends the process, with SIGKILL if SIGTERM is not enough, and waits for its end. */
  async stop(): Promise<void> {
    if (this.#hasExited) return;
    this.#process.kill('SIGTERM');
    const timer = setTimeout(() => this.#process.kill('SIGKILL'), stopTimeoutMs);
    // A process that was stopped with SIGSTOP receives SIGTERM only when it continues.
    this.#process.kill('SIGCONT');
    await this.#exit;
    clearTimeout(timer);
  }

  #next(): Promise<ServerMessage> {
    return new Promise((resolve) => {
      const waiting = this.#waiting.shift();
      if (waiting !== undefined) resolve(waiting);
      else this.#onMessage = resolve;
    });
  }

  async #death(): Promise<never> {
    const exit = await this.#exit;
    const output = exit.errorLines.length === 0 ? '' : ` Its last output was:\n${exit.errorLines.join('\n')}`;
    throw new ServerError('process-died', `${this.name} ${exitText(exit)}.${output}`);
  }

  #receive(message: ServerMessage): void {
    const onMessage = this.#onMessage;
    this.#onMessage = undefined;
    if (onMessage === undefined) this.#waiting.push(message);
    else onMessage(message);
  }

  #keepErrors(text: string): void {
    const lines = (this.#rest + text).split('\n');
    this.#rest = lines.pop() ?? '';
    for (const line of lines) this.#onLog(line);
    this.#errorLines.push(...lines);
    this.#errorLines.splice(0, Math.max(0, this.#errorLines.length - errorLinesMax));
  }

  #lastErrors(): string[] {
    return [...this.#errorLines, this.#rest].filter((line) => line !== '');
  }
}

/** `exited with code 3`, or `was ended by SIGKILL`. */
export function exitText({ code, signal }: Pick<ChildExit, 'code' | 'signal'>): string {
  return signal === null ? `exited with code ${code}` : `was ended by ${signal}`;
}

/** Node.js reads all extra certificates when it starts. These servers use no TLS, unless a module of the user does. */
function environmentOf({ data, vnode }: ProcessOptions): NodeJS.ProcessEnv {
  const { NODE_OPTIONS: _, ...environment } = process.env;
  if (data?.storage === undefined && vnode === undefined) delete environment.NODE_EXTRA_CA_CERTS;
  return environment;
}
