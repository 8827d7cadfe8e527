/**
 * Clients that update a few shared keys through all ready members, and record what they see for
 * judge-updates.ts. Each request uses whichever member is ready when it is sent.
 */
import type { VnodeCommands } from '../../../vnode/index.js';
import { ClientConnection } from '../cluster/client-connection.js';
import type { RandomStream } from '../cluster/random-stream.js';
import type { SimulatedCluster } from '../cluster/simulated-cluster.js';
import { eventTag } from '../cluster/simulated-machine.js';

export interface RecordedRequest {
  readonly words: readonly string[];
  /** Undefined for a null reply. An error starts with a minus sign. */
  readonly reply: string | undefined;
  /** The reply that the client's own earlier requests call for, if they determine it. */
  readonly expected?: string;
  readonly node: number;
  readonly callMs: number;
  readonly returnMs: number;
  /** The requests of one pipeline have the same number, and are recorded in the order in which they were sent. */
  readonly pipeline: number;
}

/** A custom command that counts like INCR. */
export const countingCommands: VnodeCommands = new Map([
  [
    'count',
    {
      run: (value) => {
        const count = Number(value ?? 0) + 1;
        return { value: count, reply: count };
      },
    },
  ],
]);

interface ContendedLoadOptions {
  readonly cluster: SimulatedCluster;
  readonly random: RandomStream;
  readyMembers(): readonly number[];
  /** Whether an update is certain to see an earlier SET or DEL, which needs r + w > n. */
  readonly seesPlainWrites: boolean;
  /** Whether keyspace commands work while a member is stopped. */
  readonly scans: boolean;
}

/** The pipelines of a client, which it sends one after another. */
type Script = Generator<readonly Step[], void>;

interface Step {
  readonly words: readonly string[];
  readonly expected?: string;
}

interface Line {
  readonly connection: ClientConnection;
  /** Undefined while the connection is idle. */
  onReply: ((reply: string | undefined) => void) | undefined;
}

const clients = 12;
const counters = 10;
const thinkMsMax = 12;
/** Logs and locks get new keys this often, which keeps values short and covers the whole ring. */
const keyLifeMs = 150;

export class ContendedLoad {
  readonly requests: RecordedRequest[] = [];
  readonly #options: ContendedLoadOptions;
  readonly #lines: Line[] = [];
  #pipelines = 0;
  #active = 0;
  #isEnding = false;

  constructor(options: ContendedLoadOptions) {
    this.#options = options;
    for (let client = 0; client < clients; client++) {
      this.#active++;
      this.#next(this.#script(client));
    }
  }

  /** Lets the clients finish, and then reads every counter and log once more. */
  finish(): void {
    const { cluster } = this.#options;
    this.#isEnding = true;
    cluster.runUntil('the last replies', () => this.#active === 0);
    const keys = new Set(this.requests.map(({ words }) => words[1] ?? ''));
    const last = [...keys].flatMap((key) => {
      if (key.startsWith('counter')) return [{ words: ['INCR', key] }];
      return key.startsWith('log') ? [{ words: ['APPEND', key, '.'] }] : [];
    });
    this.#send(last, () => this.#active--);
    cluster.runUntil('the final reads', () => this.#active < 0);
  }

  *#script(client: number): Script {
    const { cluster, random, seesPlainWrites, scans } = this.#options;
    const period = () => Math.floor(cluster.nowMs / keyLifeMs);
    for (let turn = 1; ; turn++) {
      const counter = `counter${random.below(counters)}`;
      const own = `own${client}-${random.below(4)}`;
      const choice = random.fraction();
      if (choice < 0.4) yield [{ words: [random.pick(['INCR', 'COUNT']), counter] }];
      else if (choice < 0.55) yield Array.from({ length: 4 }, () => ({ words: ['INCR', counter] }));
      else if (choice < 0.65) yield [{ words: ['APPEND', `log${period()}`, '.'] }];
      else if (choice < 0.75) yield [{ words: ['SET', `lock${period()}`, `${client}`, 'NX'] }];
      else if (choice < 0.85) yield [{ words: ['GET', `absent${turn % 50}`] }, { words: ['GET', counter] }];
      else if (choice < 0.9) yield [{ words: ['RKV.GET', `absent${turn % 50}`, 'TIMEOUT', '5000'] }];
      else if (choice < 0.902 && scans) yield [{ words: ['SCAN', '0'] }];
      else if (seesPlainWrites) {
        yield [{ words: ['SET', own, `${turn}`] }];
        yield [{ words: ['INCR', own], expected: `${turn + 1}` }];
        yield [{ words: ['DEL', own] }];
        yield [{ words: ['SET', own, '0', 'NX'], expected: 'OK' }];
      }
    }
  }

  #next(script: Script): void {
    const { cluster, random, readyMembers } = this.#options;
    cluster.scheduler.after(random.between(1, thinkMsMax), eventTag.session, () => {
      if (this.#isEnding) this.#active--;
      else if (readyMembers().length === 0) this.#next(script);
      else this.#send(script.next().value!, () => this.#next(script));
    });
  }

  #send(steps: readonly Step[], done: () => void): void {
    const { cluster, random, readyMembers } = this.#options;
    const [node, callMs, pipeline] = [random.pick(readyMembers()), cluster.nowMs, this.#pipelines++];
    const left = [...steps];
    const line = this.#lineTo(node);
    line.onReply = (reply) => {
      this.requests.push({ reply, node, callMs, returnMs: cluster.nowMs, pipeline, ...left.shift()! });
      if (left.length > 0) return;
      line.onReply = undefined;
      done();
    };
    line.connection.send(steps.map(({ words }) => words));
  }

  /** Returns an idle connection to a node. */
  #lineTo(node: number): Line {
    const idle = this.#lines.find(
      ({ connection, onReply }) => connection.node === node && !connection.isClosed && onReply === undefined,
    );
    if (idle !== undefined) return idle;
    const line: Line = {
      onReply: undefined,
      connection: new ClientConnection(this.#options.cluster, node, {
        onReply: (reply) => line.onReply?.(reply),
        onClosed: () => {
          while (line.onReply !== undefined) line.onReply('-the connection was closed');
        },
      }),
    };
    this.#lines.push(line);
    return line;
  }
}
