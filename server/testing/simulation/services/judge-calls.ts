/** Checks the calls of a service run; see service-load.ts for what they are. */
import type { RecordedRequest } from '../planned/client-load.js';
import { judgeUpdates, violation } from '../planned/judge-updates.js';
import type { Violation } from '../runs/run-result.js';
import { callOf } from './service-load.js';

export interface JudgedCalls {
  readonly requests: readonly RecordedRequest[];
  /** The reads and queries after everything has healed and the clients have finished. */
  readonly last: readonly RecordedRequest[];
  readonly hadFaults: boolean;
  /** The services of which a crash may have lost acknowledged calls. */
  readonly mayLose: readonly string[];
}

const hasFailed = ({ reply = '' }: RecordedRequest) => /^(-|timeout|insufficient)/.test(reply);
const isRefused = ({ reply = '', words }: RecordedRequest) =>
  /^-(UNAVAILABLE|BUSY)/.test(reply) && words[0] !== 'RKV.QUORUM';

/** A joining node has the only copy of its own keys until it has handed them off, so any crash may lose them. */
function mayBeLost(key: string, mayLose: readonly string[]): boolean {
  return mayLose.some((service) => key.startsWith(service) || key.includes('brought'));
}

/** Returns the lists in a reply. A quorum call has one for each vnode. */
function listsIn({ reply = '' }: RecordedRequest): string[][] {
  return Array.from(reply.matchAll(/\[([^\]]*)\]/g), ([, ids]) => (ids === '' ? [] : ids!.split(',')));
}

/** Returns the earliest violation of each invariant. */
export function judgeCalls(calls: JudgedCalls): Violation[] {
  const { requests, last, hadFaults } = calls;
  const byKey = new Map<string, RecordedRequest[]>();
  for (const request of requests) {
    const { verb, key } = callOf(request);
    if (verb === 'add' || verb === 'take') byKey.set(key, [...(byKey.get(key) ?? []), request]);
  }
  const isVerb = (verb: string) => (request: RecordedRequest) =>
    callOf(request).verb === verb && !hasFailed(request);
  const isOrdered = (request: RecordedRequest) =>
    callOf(request).verb === 'add' && /^[a-z]+-\d/.test(callOf(request).key);
  const watched = hadFaults ? last : requests;
  const found = [
    ...judgeUpdates(watched.filter((request) => hasFailed(request) || isOrdered(request))),
    ...watched
      .filter(isVerb('get'))
      .flatMap((get) => wrongRead(get, byKey.get(callOf(get).key) ?? [], calls) ?? []),
    ...watched.filter(isVerb('sizes')).flatMap((query) => wrongQuery(query, byKey, calls) ?? []),
  ].sort((a, b) => a.atMs - b.atMs);
  return found.filter(({ id }, at) => found.findIndex((other) => other.id === id) === at);
}

/** An ID is either in its key's list or has been taken, and only once. */
function wrongRead(
  get: RecordedRequest,
  writes: readonly RecordedRequest[],
  { mayLose }: JudgedCalls,
): Violation | undefined {
  const takes = writes.filter((write) => callOf(write).verb === 'take');
  const taken = takes.flatMap((take) => (hasFailed(take) ? [] : (take.reply ?? [])));
  const takenUnseen = takes.filter((take) => hasFailed(take) && !isRefused(take)).length;
  const adds = writes.filter((write) => callOf(write).verb === 'add');
  const lists = listsIn(get);
  if (lists.length === 0) return violation('I68', get, 'which is not a list of IDs');
  for (const list of lists) {
    const counts = new Map<string, number>();
    for (const id of [...list, ...taken]) counts.set(id, (counts.get(id) ?? 0) + 1);
    const twice = [...counts].find(([, count]) => count > 1);
    if (twice !== undefined) return violation('I68', get, `so ${twice[0]} was added or taken twice`);
    const refused = adds.find((add) => isRefused(add) && counts.has(callOf(add).id));
    if (refused !== undefined)
      return violation('I68', get, `although ${callOf(refused).id} got ${refused.reply}`);
    const lost = adds.filter(
      (add) => !hasFailed(add) && add.returnMs < get.callMs && !counts.has(callOf(add).id),
    );
    if (lost.length > takenUnseen && !mayBeLost(callOf(get).key, mayLose))
      return violation(
        'I68',
        get,
        `without the acknowledged ${callOf(lost[0]!).id} of ${lost[0]!.returnMs.toFixed(0)} ms`,
      );
  }
  return undefined;
}

function wrongQuery(
  query: RecordedRequest,
  byKey: ReadonlyMap<string, readonly RecordedRequest[]>,
  { last, mayLose }: JudgedCalls,
): Violation | undefined {
  const wrong = (why: string) => violation('I69', { ...query, reply: 'a list' }, why);
  const { service } = callOf(query);
  const entries = listsIn(query)[0]!.map((entry) => entry.split('=') as [string, string]);
  const sizes = new Map(entries);
  if (sizes.size < entries.length) return wrong('that has a key twice');
  for (const [key, writes] of byKey) {
    // A node's own keys only become the cluster's once it has joined.
    const isPending = key.includes('brought') && !last.includes(query);
    if (!key.startsWith(service) || /queue|quorum/.test(key) || isPending) continue;
    const size = Number(sizes.get(key) ?? 0);
    const acknowledged = writes.filter((add) => !hasFailed(add) && add.returnMs < query.callMs);
    const fewest = mayBeLost(key, mayLose) ? 0 : acknowledged.length;
    const most = writes.filter((add) => !isRefused(add) && add.callMs < query.returnMs).length;
    if (size < fewest || size > most)
      return wrong(`in which ${key} has ${size} IDs instead of ${fewest} to ${most}`);
  }
  return undefined;
}
