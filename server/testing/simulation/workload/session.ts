/**
 * A simulated load client. It sends a few puts, gets and deletes, waits for the replies and a think time, and
 * repeats. If its node exits, it switches to another node. Every written value is unique, so a read
 * identifies the write that it saw. The session only records replies and does not check them.
 */

import { ClientConnection } from '../cluster/client-connection.js';
import type { Observation } from '../cluster/observation.js';
import type { RandomStream } from '../cluster/random-stream.js';
import type { SimulatedCluster } from '../cluster/simulated-cluster.js';
import { eventTag } from '../cluster/simulated-machine.js';
import {
  type ConsistencyMode,
  type Operation,
  type OperationKind,
  resultOfReply,
  unanswered,
} from './operation.js';

export interface SessionTraits {
  /** The number of keys, named `k0` and up. Fewer keys mean more contention. */
  readonly keys: number;
  /** The maximum number of pipelined commands. */
  readonly pipelineMax: number;
  /** The mean think time between the replies and the next commands. */
  readonly thinkMs: number;
  readonly putShare: number;
  readonly deleteShare: number;
  readonly modes: readonly ConsistencyMode[];
  /** Maximum padding added to some values to vary the record size. */
  readonly paddingBytesMax: number;
  /** A client closes its connection after waiting this long for a reply. */
  readonly giveUpMs: number;
  /** The nodes that the client may use. Defaults to all. */
  readonly nodes?: readonly number[];
}

interface SessionOptions {
  readonly number: number;
  readonly cluster: SimulatedCluster;
  readonly random: RandomStream;
  readonly observation: Pick<Observation, 'tick'>;
  readonly traits: SessionTraits;
  onCall(operation: Operation): void;
  onReturn(operation: Operation): void;
  /** Called when a reply arrives with no matching request. */
  onStrayReply(session: number, reply: string): void;
}

export class Session {
  readonly #options: SessionOptions;
  #connection: ClientConnection | undefined;
  /** In-flight operations, in the order in which their replies must arrive. */
  #waiting: Operation[] = [];
  #sequence = 0;
  #isStopped = false;
  /** When the client closes its connection if replies are still missing. */
  #giveUpAtMs = 0;
  #isWatching = false;

  constructor(options: SessionOptions) {
    this.#options = options;
    this.#think();
  }

  /** The number of in-flight operations. */
  get waiting(): number {
    return this.#waiting.length;
  }

  /** Stops sending new commands. */
  stop(): void {
    this.#isStopped = true;
  }

  resume(): void {
    this.#isStopped = false;
    if (this.#waiting.length === 0) this.#think();
  }

  #think(): void {
    const { cluster, random, traits } = this.#options;
    cluster.scheduler.after(random.fraction() * 2 * traits.thinkMs, eventTag.session, () => this.#send());
  }

  #send(): void {
    if (this.#isStopped || this.#waiting.length > 0) return;
    const connection = this.#connect();
    if (connection === undefined) {
      this.#think();
      return;
    }
    const { random, traits, onCall } = this.#options;
    const commands: string[][] = [];
    const count = 1 + random.below(traits.pipelineMax);
    for (let i = 0; i < count; i++) {
      const operation = this.#draw(connection.node);
      this.#waiting.push(operation);
      onCall(operation);
      commands.push(wordsOf(operation));
    }
    connection.send(commands);
    this.#watch();
  }

  #draw(node: number): Operation {
    const { number, random, traits, cluster, observation } = this.#options;
    const what = random.fraction();
    let kind: OperationKind = 'get';
    if (what < traits.putShare) kind = 'put';
    else if (what < traits.putShare + traits.deleteShare) kind = 'delete';
    const padding = random.chance(0.2) ? '.'.repeat(random.below(traits.paddingBytesMax + 1)) : '';
    return {
      session: number,
      kind,
      key: `k${random.below(traits.keys)}`,
      value: kind === 'put' ? `v${number}.${this.#sequence++}${padding}` : undefined,
      mode: random.pick(traits.modes),
      node,
      callMs: cluster.nowMs,
      calledAt: observation.tick(),
      ...unanswered,
    };
  }

  #connect(): ClientConnection | undefined {
    const { cluster, random, traits } = this.#options;
    // Occasionally switch nodes even when nothing is wrong.
    if (this.#connection !== undefined && random.chance(0.02)) {
      this.#connection.close();
      this.#connection = undefined;
    }
    if (this.#connection?.isClosed === false) return this.#connection;
    const running = cluster.machines.filter(
      ({ number, node, isFrozen }) =>
        node !== undefined &&
        !isFrozen &&
        cluster.truth.isOffered(number) &&
        traits.nodes?.includes(number) !== false,
    );
    if (running.length === 0) return undefined;
    const { number } = random.pick(running);
    const connection = new ClientConnection(cluster, number, {
      onReply: (text) => this.#replied(connection, text),
      onClosed: () => this.#lost(connection, 'the connection ended'),
    });
    this.#connection = connection;
    return connection;
  }

  #replied(connection: ClientConnection, text: string | undefined): void {
    if (connection !== this.#connection) return;
    const operation = this.#waiting.shift();
    if (operation === undefined) {
      this.#options.onStrayReply(this.#options.number, text ?? 'nil');
      return;
    }
    if (this.#options.cluster.truth.servesAlone(connection.node)) {
      this.#waiting.unshift(operation);
      connection.close();
      this.#lost(connection, 'the node is a cluster of its own');
      return;
    }
    operation.reply = text ?? 'nil';
    operation.result = resultOfReply(operation.kind, text);
    if (operation.kind === 'get' && operation.result === 'ok') operation.read = text;
    this.#return(operation);
    if (this.#waiting.length === 0) this.#think();
  }

  /** Handles a lost reply. A get counts as failed, but a write may still take effect. */
  #lost(connection: ClientConnection, why: string): void {
    if (connection !== this.#connection) return;
    this.#connection = undefined;
    const lost = this.#waiting.splice(0);
    for (const operation of lost) {
      operation.reply = why;
      operation.result = operation.kind === 'get' ? 'failed' : 'unknown';
      this.#return(operation);
    }
    if (lost.length > 0) this.#think();
  }

  #return(operation: Operation): void {
    const { cluster, observation, onReturn } = this.#options;
    operation.returnMs = cluster.nowMs;
    operation.returnedAt = observation.tick();
    onReturn(operation);
  }

  /** Restarts the reply timeout. The session uses a single timer instead of one per request. */
  #watch(): void {
    this.#giveUpAtMs = this.#options.cluster.nowMs + this.#options.traits.giveUpMs;
    if (!this.#isWatching) this.#watchAgain();
  }

  #watchAgain(): void {
    const { cluster, traits } = this.#options;
    this.#isWatching = true;
    cluster.scheduler.after(this.#giveUpAtMs - cluster.nowMs, eventTag.session, () => {
      this.#isWatching = false;
      const connection = this.#connection;
      if (this.#waiting.length === 0 || connection === undefined) return;
      if (cluster.nowMs < this.#giveUpAtMs) {
        this.#watchAgain();
        return;
      }
      connection.close();
      this.#lost(connection, `no answer within ${traits.giveUpMs} ms`);
    });
  }
}

function wordsOf({ kind, key, value }: Operation): string[] {
  switch (kind) {
    case 'put':
      return ['SET', key, value!];
    case 'get':
      return ['GET', key];
    case 'delete':
      return ['DEL', key];
  }
}
