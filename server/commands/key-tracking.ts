/**
 * Tells clients which keys they have read have changed, so that they can keep values in a cache (CLIENT TRACKING). As in
 * Redis, a client is told once about each key, and again after it has read the key again.
 *
 * Invariant: a client that has a value is told of every later change after it has the value. A key is noted before it is
 * read, and an invalidation takes its place behind all replies that are outstanding then. This holds only while every
 * write passes through this node: when the cluster gets a second member, tracking ends.
 *
 * Whoever changes a key calls `changed`. While `isOn` is false, commands need not call anything here.
 */
import type { ByteRange } from '../byte-range.js';
import type { LogEvent } from '../environment.js';
import { neverExpires } from '../storage/index.js';
import { type ClientSession, type ClientTracking, replyNow } from './client-session.js';
import { TrackedKeys } from './tracked-keys.js';

export interface KeyTrackingOptions {
  /** Whether the cluster has no other member. */
  isAlone(): boolean;
  /** When the value of a key expires, as it is stored now. */
  expiresMsOf(key: ByteRange): number;
  /** The wall clock, by which values expire. */
  wallMs(): number;
  log(event: LogEvent): void;
  /** As TrackedKeys has it. */
  trackedBytesMax?: number;
}

/** Prefixes of all clients with BCAST: each write is compared with all of them. */
export const prefixesMax = 100;

export class KeyTracking {
  /** Some client tracks keys. */
  isOn = false;
  readonly #options: KeyTrackingOptions;
  readonly #keys: TrackedKeys;
  /** Those that track keys, by their ids. */
  readonly #clients = new Map<number, ClientSession>();
  /** Clients with BCAST, by prefix. */
  readonly #prefixes = new Map<string, Set<ClientSession>>();

  constructor(options: KeyTrackingOptions) {
    this.#options = options;
    this.#keys = new TrackedKeys(options.trackedBytesMax);
  }

  /** Whether changes can be told at all. */
  get isPossible(): boolean {
    return this.#options.isAlone();
  }

  /** Whether there is room for more prefixes. */
  hasRoomFor(prefixes: readonly string[]): boolean {
    const added = prefixes.filter((prefix) => !this.#prefixes.has(prefix));
    return this.#prefixes.size + added.length <= prefixesMax;
  }

  /** Tracks keys for a client from now on, or goes on in another way. */
  begin(client: ClientSession, tracking: ClientTracking): void {
    client.tracking = tracking;
    if (!this.isPossible) return;
    this.isOn = true;
    this.#clients.set(client.id, client);
    for (const prefix of tracking.prefixes) {
      const clients = this.#prefixes.get(prefix);
      if (clients === undefined) this.#prefixes.set(prefix, new Set([client]));
      else clients.add(client);
    }
  }

  /** The client wants no more invalidations, or has left. What it has read is forgotten when these keys change. */
  end(client: ClientSession): void {
    const { tracking } = client;
    if (tracking === undefined) return;
    client.tracking = undefined;
    this.#clients.delete(client.id);
    for (const prefix of tracking.prefixes) {
      const clients = this.#prefixes.get(prefix);
      clients?.delete(client);
      if (clients?.size === 0) this.#prefixes.delete(prefix);
    }
    if (this.#clients.size === 0) this.#clear();
  }

  /** A client is about to read a key. */
  reads({ id, tracking }: ClientSession, key: ByteRange): void {
    const isNoted = tracking !== undefined && notesKeys(tracking);
    if (!isNoted && this.#prefixes.size === 0) return;
    const name = nameOf(key);
    const expiresMs = this.#options.expiresMsOf(key);
    // Clients with BCAST are told of all changes anyway, but nobody writes when a value expires.
    if (isNoted) this.#keys.add(name, id, expiresMs);
    else if (expiresMs !== neverExpires && this.#isBroadcast(name))
      this.#keys.add(name, undefined, expiresMs);
    for (let old = this.#keys.surplus(); old !== undefined; old = this.#keys.surplus())
      this.#invalidate(old, undefined);
  }

  /** A key is being written, or was written; `writer` is unknown where another client may have done it. */
  changed(writer: ClientSession | undefined, key: ByteRange): void {
    this.#invalidate(nameOf(key), writer);
  }

  /** All keys may have changed. */
  allChanged(): void {
    this.#keys.clear();
    for (const client of this.#clients.values()) this.#tellAll(client);
  }

  /** Invalidates what has expired. */
  tick(): void {
    if (!this.isOn) return;
    for (const key of this.#keys.expired(this.#options.wallMs())) this.#invalidate(key, undefined);
  }

  /**
   * Ends all tracking once writes may go past this node. The clients are told that everything has changed, and are
   * disconnected: one that went on would trust a cache that nobody invalidates.
   */
  clusterChanged(): void {
    if (!this.isOn || this.isPossible) return;
    let closed = 0;
    for (const client of this.#clients.values()) {
      // In RESP2 it was never told anything.
      if (client.tracking?.redirect === undefined && client.replies.protocol !== 3) continue;
      this.#tellAll(client);
      client.isEnding = true;
      client.wake();
      closed++;
    }
    this.#clients.clear();
    this.#prefixes.clear();
    this.#clear();
    const reason = 'another member is joining, so writes may bypass this node';
    this.#options.log({ level: 'info', event: 'tracking-ended', clients: closed, reason });
  }

  /** Under Redis' names. */
  counters(): readonly (readonly [string, number])[] {
    return [
      ['tracking_clients', this.#clients.size],
      ['tracking_total_keys', this.#keys.size],
      ['tracking_total_items', this.#keys.readers],
      ['tracking_total_prefixes', this.#prefixes.size],
    ];
  }

  #clear(): void {
    this.isOn = false;
    this.#keys.clear();
  }

  #isBroadcast(key: string): boolean {
    for (const prefix of this.#prefixes.keys()) if (key.startsWith(prefix)) return true;
    return false;
  }

  #invalidate(key: string, writer: ClientSession | undefined): void {
    for (const id of this.#keys.take(key)) {
      const client = this.#clients.get(id);
      if (client?.tracking?.isBroadcast === false) tell(client, key, writer);
    }
    for (const [prefix, clients] of this.#prefixes)
      if (key.startsWith(prefix)) for (const client of clients) tell(client, key, writer);
  }

  #tellAll(client: ClientSession): void {
    const receiver = receiverOf(client);
    if (receiver !== undefined) invalidationsFor(receiver).isAll = true;
  }
}

/** Whether the client's present command notes the keys that it reads. */
function notesKeys({ isBroadcast, mode, caching }: ClientTracking): boolean {
  if (isBroadcast) return false;
  return mode === 'all' || (mode === 'optin') === (caching === 'this');
}

/** CLIENT CACHING is for the one command after it, other CLIENT commands aside. To be called before each command. */
export function beginTrackedCommand(tracking: ClientTracking, isClientCommand: boolean): void {
  if (!isClientCommand) tracking.caching = tracking.caching === 'next' ? 'this' : 'none';
}

function tell(client: ClientSession, key: string, writer: ClientSession | undefined): void {
  if (client === writer && client.tracking?.skipsOwn === true) return;
  const receiver = receiverOf(client);
  if (receiver !== undefined) invalidationsFor(receiver).keys.add(key);
}

/** The connection that is told what a client needs to know. Without one, the client is told that. */
function receiverOf(client: ClientSession): ClientSession | undefined {
  const { tracking } = client;
  const redirect = tracking?.redirect;
  if (tracking === undefined || redirect === undefined) return client;
  if (!redirect.isClosed && redirect.replies.protocol === 3) return redirect;
  tracking.isRedirectBroken = true;
  invalidationsFor(client).brokenRedirect = redirect.id;
  return undefined;
}

function invalidationsFor(receiver: ClientSession): NonNullable<ClientSession['invalidations']> {
  if (receiver.invalidations === undefined) {
    receiver.invalidations = { keys: new Set(), isAll: false, brokenRedirect: 0 };
    receiver.wake();
  }
  return receiver.invalidations;
}

/** Writes what a client has to be told, behind the replies that are outstanding. RESP2 has no words for it. */
export function writeInvalidations(client: ClientSession): void {
  const { invalidations } = client;
  client.invalidations = undefined;
  if (invalidations === undefined || client.replies.protocol !== 3) return;
  const { keys, isAll, brokenRedirect } = invalidations;
  replyNow(client, (writer) => {
    if (brokenRedirect > 0) {
      writer.push(2);
      writer.text('tracking-redir-broken');
      writer.integer(brokenRedirect);
    }
    if (!isAll && keys.size === 0) return;
    writer.push(2);
    writer.text('invalidate');
    if (isAll) writer.null();
    else {
      writer.array(keys.size);
      for (const key of keys) writer.bulk(Buffer.from(key, 'latin1'), 0, key.length);
    }
  });
}

function nameOf({ bytes, start, end }: ByteRange): string {
  return bytes.toString('latin1', start, end);
}
