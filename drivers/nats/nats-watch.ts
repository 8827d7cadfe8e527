// Consumers that watch keys of a NATS KV bucket, each on its own connection. The client library reconnects by itself, but
// misses a lost watch for several heartbeats of 5 s, so rkv starts that again after the last revision that it saw.

import { setTimeout as sleep } from 'node:timers/promises';
import type { KV } from '@nats-io/kv';
import type { NatsConnection } from '@nats-io/transport-node';
import type { Consumer, DeliveryMechanism, DriverOptions, Inbox } from '../../bench/config/driver.js';

export interface OpenBucket {
  readonly bucket: KV;
  readonly connection: NatsConnection;
  /** Resolves with the revision of the newest key that matches, or 0. */
  lastRevision(pattern: string): Promise<number>;
}

interface NatsAccess {
  open(workerId: number, options: DriverOptions): Promise<OpenBucket>;
  nameOf(key: Buffer): string;
}

export function natsWatch(access: NatsAccess): DeliveryMechanism {
  return {
    topicNoun: 'key prefix',
    // A bucket keeps a limited history of each key, by default only the latest value.
    promises: { audience: 'every', times: 'latest' },
    consumer: (options, inbox) => new Watcher(access, options, inbox),
  };
}

const silenceMsMin = 500;

class Watcher implements Consumer {
  readonly #open: () => Promise<OpenBucket>;
  readonly #inbox: Inbox;
  readonly #pattern: string;
  readonly #silenceMs: number;
  #opened: OpenBucket | undefined;
  /** Undefined between two subscriptions. */
  #entries: Awaited<ReturnType<KV['watch']>> | undefined;
  #revision = 0;
  #isClosed = false;

  constructor({ open, nameOf }: NatsAccess, options: DriverOptions, inbox: Inbox) {
    this.#open = () => open(inbox.workerId, options);
    this.#inbox = inbox;
    this.#pattern = `${nameOf(Buffer.from(inbox.topic))}.*`;
    this.#silenceMs = Math.max(silenceMsMin, options.timeoutMs / 2);
  }

  async subscribe(): Promise<void> {
    if (this.#opened === undefined) {
      this.#opened = await this.#open();
      if (this.#isClosed) return this.close();
      void this.#watchConnection(this.#opened.connection);
    }
    const resumeFromRevision = this.#revision === 0 ? 0 : this.#revision + 1;
    this.#entries = await this.#opened.bucket.watch({ key: this.#pattern, resumeFromRevision });
    if (this.#isClosed) return this.close();
    void this.#read();
    void this.#watchProgress(this.#opened);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#end('closed');
    await this.#opened?.connection.close();
  }

  #end(reason: string, entries = this.#entries): void {
    if (entries === undefined || entries !== this.#entries) return;
    this.#entries = undefined;
    entries.stop();
    if (!this.#isClosed) this.#inbox.disconnected(reason);
  }

  async #read(): Promise<void> {
    const entries = this.#entries!;
    try {
      for await (const { operation, value, revision } of entries) {
        if (entries !== this.#entries) return;
        this.#revision = revision;
        if (operation === 'PUT')
          this.#inbox.received(Buffer.from(value.buffer, value.byteOffset, value.length), 0, value.length);
      }
      this.#end('NATS ended the watch', entries);
    } catch (error) {
      this.#end((error as Error).message, entries);
    }
  }

  async #watchConnection(connection: NatsConnection): Promise<void> {
    for await (const { type } of connection.status())
      if (type === 'disconnect') this.#end('the connection to NATS was lost');
  }

  /** In a cluster, the server that holds a watch can fail while the watcher is connected to another one. */
  async #watchProgress({ connection, lastRevision }: OpenBucket): Promise<void> {
    const entries = this.#entries;
    let stored = 0;
    while (entries === this.#entries && connection.info?.cluster !== undefined) {
      const before = this.#revision;
      await sleep(this.#silenceMs, undefined, { ref: false });
      if (this.#revision !== before) continue;
      if (stored > before) this.#end('the watch stopped delivering', entries);
      else stored = await lastRevision(this.#pattern).catch(() => 0);
    }
  }
}
