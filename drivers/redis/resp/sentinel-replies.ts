// Parses the replies of a Sentinel. Each function returns undefined for a reply of another shape.
import type { Endpoint } from '../../key-value.js';
import type { ReplyValue } from './reply-value.js';

/** Parses the reply to SENTINEL GET-MASTER-ADDR-BY-NAME, which is [host, port]. */
export function addressOf(reply: ReplyValue | undefined): Endpoint | undefined {
  const [host, digits] = Array.isArray(reply) ? reply : [];
  const port = Number(digits);
  const isPort = Number.isInteger(port) && port >= 1 && port <= 65_535;
  // rkv would connect to a Unix socket if the host were a path.
  return typeof host === 'string' && /^[^/]+$/.test(host) && isPort ? { host, port } : undefined;
}

/** Returns the configuration epoch in the reply to SENTINEL MASTER. Every failover increases it. */
export function epochOf(reply: ReplyValue | undefined): number | undefined {
  const epoch = fieldOf(reply, 'config-epoch') ?? '';
  return /^\d+$/.test(epoch) ? Number(epoch) : undefined;
}

/** Returns the replicas in the reply to SENTINEL REPLICAS, except those that the Sentinel considers down. */
export function liveReplicasOf(reply: ReplyValue | undefined): Endpoint[] | undefined {
  if (!Array.isArray(reply)) return undefined;
  return reply.flatMap((replica: ReplyValue) => {
    const isDown = /\b(?:s_down|o_down|disconnected)\b/.test(fieldOf(replica, 'flags') ?? '');
    const address = addressOf([fieldOf(replica, 'ip') ?? null, fieldOf(replica, 'port') ?? null]);
    return isDown || address === undefined ? [] : [address];
  });
}

/** Returns the master names in a Sentinel's reply to ROLE, which is ['sentinel', names]. */
export function masterNamesOf(reply: ReplyValue | undefined): string[] | undefined {
  if (!Array.isArray(reply) || reply[0] !== 'sentinel') return undefined;
  return Array.isArray(reply[1]) ? reply[1].map(String) : [];
}

/** A Sentinel describes a server as a list of alternating field names and values. */
function fieldOf(reply: ReplyValue | undefined, name: string): string | undefined {
  if (!Array.isArray(reply)) return undefined;
  const at = reply.findIndex((field, index) => index % 2 === 0 && field === name);
  return at >= 0 && typeof reply[at + 1] === 'string' ? reply[at + 1] : undefined;
}
