// Profiles the Node.js processes of a store that rkv starts. Each loads node-hook.ts, which connects to this socket.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import * as z from 'zod';
import { RkvError } from '../../../platform/rkv-error.js';
import { sumOf } from '../../../results/stacks.js';
import type { Edge } from '../../load/v8-sampler.js';
import type { Recorder, Recording } from './recorder.js';

interface Hook {
  readonly socket: Socket;
  readonly lines: AsyncIterator<string>;
  pid?: number;
}

const answerMsMax = 30_000;
const stacksSchema = z.array(z.tuple([z.string(), z.number()]));

export class NodeRecorder implements Recorder {
  readonly #server = createServer((socket) => void this.#accept(socket));
  readonly #hooks = new Set<Hook>();
  #sampling: Hook[] = [];

  /** Resolves with the option that makes Node.js load the hook. Only this user may have access to `folder`. */
  async listen(folder: string): Promise<string> {
    const path = process.platform === 'win32' ? `\\\\.\\pipe\\rkv-${randomUUID()}` : join(folder, 'v8');
    await once(this.#server.listen(path), 'listening');
    const hook = new URL('./node-hook.js', import.meta.url);
    // A store that runs as another user may be unable to read the hook, and must start anyway.
    const code = `await import(${JSON.stringify(hook)}).then((hook) => hook.serveProfiler(${JSON.stringify(path)}), () => {})`;
    return `--import=data:text/javascript,${encodeURIComponent(code)}`;
  }

  /** The running processes that have loaded the hook. */
  get pids(): number[] {
    return [...this.#hooks].flatMap(({ pid }) => pid ?? []);
  }

  async start(pids: readonly number[], periodUs: number, userFiles: readonly string[]): Promise<void> {
    this.#sampling = [...this.#hooks].filter(({ pid }) => pids.includes(pid!));
    await this.#ask(`start ${JSON.stringify({ periodUs, userFiles })}`);
  }

  mark(edge: Edge): void {
    for (const { socket } of this.#sampling) socket.write(`${edge}\n`);
  }

  async stop(): Promise<Recording> {
    const answers = await this.#ask('stop');
    return { stacks: sumOf(answers.map((line) => new Map(stacksSchema.parse(JSON.parse(line))))), notes: [] };
  }

  async close(): Promise<void> {
    for (const { socket } of this.#hooks) socket.destroy();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  async #accept(socket: Socket): Promise<void> {
    const reader = createInterface(socket.on('error', () => {}));
    const hook: Hook = { socket, lines: reader[Symbol.asyncIterator]() };
    this.#hooks.add(hook);
    socket.once('close', () => {
      this.#hooks.delete(hook);
      reader.close();
    });
    hook.pid = Number(await nextLine(hook));
  }

  #ask(request: string): Promise<string[]> {
    return Promise.all(
      this.#sampling.map(async (hook) => {
        hook.socket.write(`${request}\n`);
        const line = await nextLine(hook);
        if (line === undefined) throw new RkvError('a process of the store exited or stopped answering');
        return line;
      }),
    );
  }
}

async function nextLine({ socket, lines }: Hook): Promise<string | undefined> {
  const timeout = setTimeout(() => socket.destroy(), answerMsMax);
  const next = await lines.next().catch(() => undefined);
  clearTimeout(timeout);
  return next?.value;
}
