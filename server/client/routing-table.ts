/**
 * The routing table of a cluster: the owners of all partitions, and where the members serve clients. With it a client
 * can send each request to an owner of its key. `RingWatch` keeps it up to date while members come and go.
 */
import * as z from 'zod';
import { type Quorum, quorumDefault } from '../coordinator/quorum.js';
import { decodeRing, KeyPlacement, type Ring } from '../ring/index.js';
import { ServerError } from '../server-error.js';
import { type ClientOptions, RkvClient } from './rkv-client.js';

export interface RoutingTable {
  readonly ring: Ring;
  /** The cluster's quorum, capped at its members. */
  readonly quorum: Quorum;
  /** In the order of `ring.members`: the place is the member's number. */
  readonly members: readonly { readonly name: string; readonly host: string; readonly port: number }[];
}

const schema = z.object({
  ring: z.unknown(),
  quorum: z.object({ n: z.int(), r: z.int(), w: z.int() }).default(quorumDefault),
  members: z.array(z.object({ name: z.string(), host: z.string(), port: z.int() })),
});

/** Reads the ring from a server. Rejects with a ServerError if it cannot be reached, or does not send a ring. */
export async function fetchRing(options: ClientOptions): Promise<RoutingTable> {
  const client = await RkvClient.connect(options);
  try {
    const reply = await client.send('RKV.RING');
    return parseRingView(Buffer.isBuffer(reply) ? reply.toString() : String(reply));
  } finally {
    client.close();
  }
}

/** Reads the reply of RKV.RING. */
export function parseRingView(text: string): RoutingTable {
  try {
    const { ring: ringValue, quorum, members } = schema.parse(JSON.parse(text));
    const ring = decodeRing(JSON.stringify(ringValue));
    const inOrder = ring.members.map((name) => {
      const member = members.find((known) => known.name === name);
      if (member === undefined) throw new Error(`${name} has no address`);
      return member;
    });
    return { ring, quorum, members: inOrder };
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new ServerError('error-reply', `The server's ring cannot be read: ${why}.`, { cause });
  }
}

/** A function from a key's bytes, `key[start..end)`, to the number of the member that is its first primary. */
export function routeOf({ ring }: RoutingTable): (key: Buffer, start: number, end: number) => number {
  const placement = new KeyPlacement(ring.ringSize);
  return (key, start, end) => ring.owners[placement.position(key, start, end)]!;
}

/** A member that has not replied within this time is given up for another one. */
const timeoutMs = 2000;

interface RingWatchOptions {
  /** The first table. */
  readonly view: RoutingTable;
  readonly access: Pick<ClientOptions, 'login' | 'tls'>;
  readonly everyMs: number;
  /** Partitions have other owners now. */
  onChange(view: RoutingTable): void;
}

/**
 * Reads the ring from one member now and then, over a connection that is kept; and from another one if that does not
 * reply, has an older ring than is known here, or has left, and is a cluster of one.
 */
export class RingWatch {
  readonly #options: RingWatchOptions;
  #view: RoutingTable;
  #text = '';
  #client: RkvClient | undefined;
  /** The place of the member that is read from; counts up, modulo the number of members. */
  #memberIndex = 0;
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(options: RingWatchOptions) {
    this.#options = options;
    this.#view = options.view;
    this.#schedule();
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    this.#client?.close();
  }

  #schedule(): void {
    if (this.#isClosed) return;
    this.#timer = setTimeout(async () => {
      if (!(await this.#poll().catch(() => false))) {
        this.#client?.close();
        this.#client = undefined;
        this.#memberIndex++;
      }
      this.#schedule();
    }, this.#options.everyMs);
    this.#timer.unref();
  }

  /** Reads the ring once; false if another member should be tried. */
  async #poll(): Promise<boolean> {
    const { members } = this.#view;
    const { host, port } = members[this.#memberIndex % members.length]!;
    this.#client ??= await RkvClient.connect({ host, port, timeoutMs, ...this.#options.access });
    const text = String(await this.#client.send('RKV.RING'));
    if (this.#isClosed) return false;
    // Nearly always nothing has changed, and the text need not be parsed.
    if (text === this.#text) return true;
    const view = parseRingView(text);
    const known = this.#view.ring;
    if (view.ring.clusterId !== known.clusterId || view.ring.epoch < known.epoch) return false;
    this.#text = text;
    const isNew = view.ring.epoch > known.epoch;
    this.#view = view;
    if (isNew) this.#options.onChange(view);
    return true;
  }
}
