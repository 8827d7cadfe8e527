// Which node has which slot, as a node tells it in its reply to CLUSTER SLOTS: [first slot, last slot, master, replica, ...],
// each node as [address, port, id, ...]. Pure.

import type { ReplyValue } from '../resp/reply-value.js';
import { placeOf } from '../wire/connect-errors.js';
import { slotCount } from './key-slot.js';

export interface NodeEndpoint {
  readonly host: string;
  readonly port: number;
}

/** A master, its replicas, and which slots they have. */
export interface Shard {
  readonly master: NodeEndpoint;
  readonly replicas: readonly NodeEndpoint[];
  /** First and last slot of each range. */
  readonly ranges: readonly (readonly [number, number])[];
}

/**
 * The shards, in the order of their slots; none if the cluster has no slots. Undefined if the reply is not that of a cluster.
 * A node that announces no address has that of the one that was `asked`.
 */
export function shardsOf(reply: ReplyValue, asked: NodeEndpoint): readonly Shard[] | undefined {
  if (!isList(reply)) return undefined;
  const shards = new Map<string, Shard & { ranges: [number, number][] }>();
  for (const entry of reply) {
    if (!isList(entry)) return undefined;
    const [first, last, ...nodes] = entry;
    const endpoints = nodes.map((node) => endpointOf(node, asked));
    const [master, ...replicas] = endpoints;
    if (!isSlot(first) || !isSlot(last) || master === undefined || endpoints.includes(undefined))
      return undefined;
    const name = placeOf(master);
    const shard = shards.get(name) ?? {
      master,
      replicas: replicas.filter((one) => one !== undefined),
      ranges: [],
    };
    shard.ranges.push([first, last]);
    shards.set(name, shard);
  }
  return [...shards.values()];
}

/** The address that a node announces, or that of the one that was asked: it has none, or does not know its name. */
export function announcedEndpoint(host: string | null, port: number, asked: NodeEndpoint): NodeEndpoint {
  if (host !== null && host !== '' && host !== '?') return { host, port };
  // On a unix socket nobody learns an address; the socket is on this machine.
  return { host: asked.host.startsWith('/') ? '127.0.0.1' : asked.host, port };
}

function endpointOf(node: ReplyValue, asked: NodeEndpoint): NodeEndpoint | undefined {
  if (!isList(node)) return undefined;
  const [host, port] = node;
  if (typeof port !== 'number' || !(host === null || typeof host === 'string')) return undefined;
  return announcedEndpoint(host, port, asked);
}

function isList(value: ReplyValue): value is readonly ReplyValue[] {
  return Array.isArray(value);
}

function isSlot(value: ReplyValue | undefined): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 0 && value < slotCount;
}
