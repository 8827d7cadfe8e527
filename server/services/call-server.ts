/**
 * Runs the commands and queries that reach this node's vnodes.
 *
 * Invariant: the answer `again` means that the command has had no effect, so the sender may repeat it.
 */
import { selfNumber } from '../peers/member-registry.js';
import { partitionId, positionOf } from '../ring/index.js';
import { ServiceError } from './hosted-vnode.js';
import type { PartitionStatus } from './partition-status.js';
import type { PlacedVnode } from './placed-vnode.js';
import { homeOf, positionsFrom } from './placement.js';
import type { Replication } from './replication.js';
import type { Command, Query } from './service.js';
import type { ServiceContext } from './service-context.js';
import { lackingError } from './service-links.js';
import { again, type RequestOf, type Respond, type ServiceAnswer } from './service-messages.js';
import { busy, outcomeOf, thrownOutcome, unavailable, uncertain } from './service-reply.js';
import type { ServiceVnodes } from './service-vnodes.js';
import type { Timer } from './timers.js';

interface CallServerOptions {
  readonly context: ServiceContext;
  readonly vnodes: ServiceVnodes;
  readonly status: PartitionStatus;
  readonly replication: Replication;
  /** Whether a partition's vnode is still receiving or discarding a copy. */
  isCopying(partition: number): boolean;
}

type Call = RequestOf<'call'>;

interface Waiting {
  readonly timer: Timer;
  readonly respond: Respond;
}

/** A call that waits here goes back to its sender after this time, which checks that its client is still there. */
const waitMsMax = 1000;
/** Queries yield to other requests after this time. */
const queriesMs = 5;

export class CallServer {
  readonly #options: CallServerOptions;
  /** The calls that wait for this node to learn of a ring, or for a partition to open. */
  #parked = new Map<Call, Waiting>();
  /** The calls that wait for a change, by key. */
  readonly #watchers = new Map<string, Set<Waiting>>();
  #watching = 0;
  #promises = 0;
  /** The commands that have returned a promise before. */
  readonly #deferring = new Set<Command | Query>();
  readonly #queries: (() => void)[] = [];
  #reading = 0;
  #isStopping = false;

  constructor(options: CallServerOptions) {
    this.#options = options;
  }

  /** The number of calls that have not been answered, except those that wait for their replicas. */
  get waiting(): number {
    return this.#parked.size + this.#watching + this.#promises + this.#queries.length + this.#reading;
  }

  onCall(call: Call, respond: Respond): void {
    const { service, served, name } = this.#options.context;
    const command = service.calls.get(call.name);
    if (command?.kind !== 'command') respond(lackingError(name, `the command ${call.name.toUpperCase()}`));
    else if (served.current.epoch < call.epoch) this.#park(call, respond);
    else
      try {
        if (call.vnode !== null) this.#callVnode(command, call, respond);
        else if (service.replicas === 1) this.#callOwner(command, call, respond);
        else this.#coordinate(command, call, respond);
      } catch (error) {
        respond(this.#initFailure(error));
      }
  }

  onQuery(request: RequestOf<'query'>, respond: Respond): void {
    const { service, name, limits, environment } = this.#options.context;
    const query = service.calls.get(request.name);
    if (query?.kind !== 'query') respond(lackingError(name, `the query ${request.name.toUpperCase()}`));
    else if (this.#queries.length >= limits.requestsMax) respond(busy(limits.requestsMax));
    else if (this.#queries.push(() => this.#query(query, request, respond)) === 1) environment.requestFlush();
  }

  flush(): void {
    if (this.#queries.length === 0) return;
    const { environment } = this.#options.context;
    const untilMs = environment.nowMs() + queriesMs;
    do this.#queries.shift()!();
    while (this.#queries.length > 0 && environment.nowMs() < untilMs);
    if (this.#queries.length > 0) environment.requestFlush();
  }

  /** Wakes the calls that wait for a change of a key. */
  keyChanged(key: string): void {
    if (this.#watching > 0) for (const watcher of this.#watchers.get(key) ?? []) this.#release(key, watcher);
  }

  /** Sends all waiting calls back, so that they find their vnode again. */
  releaseWatchers(): void {
    for (const key of [...this.#watchers.keys()]) this.keyChanged(key);
  }

  /** Tries the parked calls again, in their order of arrival. */
  retryParked(): void {
    const parked = this.#parked;
    if (parked.size > 0) this.#parked = new Map();
    for (const [call, waiting] of parked) {
      if (!this.#isStopping && this.#mustPark(call)) this.#parked.set(call, waiting);
      else if (this.#options.context.timers.cancel(waiting.timer)) this.onCall(call, waiting.respond);
    }
  }

  /** From now on, no call waits on this node. */
  stop(): void {
    this.#isStopping = true;
    this.releaseWatchers();
    this.retryParked();
  }

  #mustPark({ epoch, key, vnode }: Call): boolean {
    const { context, status } = this.#options;
    const { served, service } = context;
    if (served.current.epoch < epoch) return true;
    if (vnode === null && service.replicas > 1) return false;
    const partition =
      vnode?.partition ?? partitionId(homeOf(key, served.current.placement), served.current.ringSize);
    return served.owns(partition) && !status.isOpen(positionOf(partition));
  }

  #park(call: Call, respond: Respond): void {
    const { timers, limits } = this.#options.context;
    if (this.#isStopping || this.#parked.size >= limits.requestsMax) {
      respond(again);
      return;
    }
    const timer = timers.after(waitMsMax, () => {
      this.#parked.delete(call);
      respond(again);
    });
    this.#parked.set(call, { timer, respond });
  }

  /** With one replica, only the owner runs a plain call, and only once the partition is open. */
  #callOwner(command: Command, call: Call, respond: Respond): void {
    const { context, vnodes, status } = this.#options;
    const { placement, ringSize, owners, epoch } = context.served.current;
    const home = homeOf(call.key, placement);
    if (owners[home] !== selfNumber || epoch === 0) respond(again);
    else if (status.isOpen(home)) this.#run(vnodes.at(partitionId(home, ringSize)), command, call, respond);
    else this.#park(call, respond);
  }

  /** Runs one vnode's part of a quorum call. */
  #callVnode(command: Command, call: Call, respond: Respond): void {
    const { context, vnodes, isCopying } = this.#options;
    const { served, service } = context;
    const { partition, isPrimary } = call.vnode!;
    const isMirror = service.replicas === 1 && isCopying(partition);
    if (this.#mustPark(call)) this.#park(call, respond);
    else if (served.owns(partition) || (!isPrimary && served.has(partition) && !isMirror))
      this.#run(
        command.isReadOnly ? vnodes.at(partition) : vnodes.toWrite(partition),
        command,
        call,
        respond,
      );
    else respond(again);
  }

  /** The handover makes this node the only one that runs the key's plain calls. */
  #coordinate(command: Command, call: Call, respond: Respond): void {
    const { context, vnodes, status, replication } = this.#options;
    const { placement, ringSize, owners, epoch } = context.served.current;
    const home = homeOf(call.key, placement);
    const owned = positionsFrom(home, context.service.replicas, ringSize).find(
      (at) => owners[at] === selfNumber,
    );
    const unwritable = command.isReadOnly ? undefined : replication.whyUnwritable(home);
    if (owned === undefined && epoch !== call.epoch) respond(again);
    else if (unwritable !== undefined) respond(unavailable(unwritable));
    else {
      const vnode = vnodes.toWrite(partitionId(owned ?? home, ringSize));
      const isComplete = owned !== undefined && status.isComplete(owned);
      if (isComplete && !command.isReadOnly) {
        this.#run(vnode, command, call, respond);
        return;
      }
      this.#reading++;
      replication.read(vnode, call.key, !isComplete, (failure) => {
        this.#reading--;
        if (vnodes.current.get(vnode.partition) !== vnode) respond(again);
        else if (failure !== undefined && command.isReadOnly) respond(unavailable(failure));
        else this.#run(vnode, command, call, respond);
      });
    }
  }

  #run(vnode: PlacedVnode, command: Command, call: Call, respond: Respond): void {
    const { context, replication } = this.#options;
    const { key } = call;
    if (this.#isFull(command, respond)) return;
    const result = this.#invoke(vnode, command, call);
    // A command that throws or waits may have changed the key nevertheless.
    if (!command.isReadOnly) vnode.touch(key);
    if (result === undefined) {
      this.#watch(key, vnode.hosted.waitMs - call.waitedMs, respond);
      return;
    }
    if (!command.isReadOnly) this.keyChanged(key);
    if (command.isReadOnly || context.service.replicas === 1 || call.vnode !== null) answer(result, respond);
    else
      replication.write(vnode, key, (failure) => {
        if (failure === undefined) answer(result, respond);
        else respond(uncertain(failure));
      });
  }

  /** Returns undefined if the command waits for a change. In a quorum call, it cannot. */
  #invoke(vnode: PlacedVnode, command: Command, call: Call): Result | undefined {
    const { hosted } = vnode;
    hosted.waitMs = 0;
    hosted.mayWait = true;
    try {
      const returned = command.run(hosted.state, call.key, call.args, hosted.context);
      if (hosted.waitMs <= call.waitedMs || call.vnode !== null)
        return this.#resultOf(vnode, command, returned);
      if (returned instanceof Promise) returned.catch(() => {});
      return undefined;
    } catch (error) {
      return thrownOutcome(error);
    } finally {
      hosted.mayWait = false;
    }
  }

  #query(query: Query, { partition, homes, args }: RequestOf<'query'>, respond: Respond): void {
    const { context, vnodes, status } = this.#options;
    const { served } = context;
    if (!served.owns(partition) || !status.isComplete(positionOf(partition))) {
      respond(again);
      return;
    }
    if (this.#isFull(query, respond)) return;
    const { placement } = served.current;
    const covers = (key: string) => homes.includes(homeOf(key, placement));
    let result: Result;
    try {
      const vnode = vnodes.at(partition);
      result = this.#resultOf(
        vnode,
        query,
        query.run(vnode.hosted.state, args, covers, vnode.hosted.context),
      );
    } catch (error) {
      result = thrownOutcome(error);
    }
    answer(result, respond);
  }

  /** Only commands that defer their replies are refused at the limit, because others may be what they wait for. */
  #isFull(command: Command | Query, respond: Respond): boolean {
    const { quorumRequestsMax } = this.#options.context.limits;
    const isFull = this.#promises >= quorumRequestsMax && this.#deferring.has(command);
    if (isFull) respond(busy(quorumRequestsMax));
    return isFull;
  }

  #resultOf(vnode: PlacedVnode, command: Command | Query, returned: unknown): Result {
    if (!(returned instanceof Promise)) return outcomeOf(returned);
    const { timers, limits } = this.#options.context;
    const { timeoutMs = limits.requestTimeoutMs } = command;
    let settled: ServiceAnswer | undefined;
    let onSettled: Respond | undefined;
    const settle = (outcome: ServiceAnswer) => {
      if (settled !== undefined) return;
      settled = outcome;
      timers.cancel(timer);
      this.#promises--;
      vnode.pendingReplies--;
      onSettled?.(outcome);
    };
    const cause = `${command.name.toUpperCase()} did not reply within ${timeoutMs} ms`;
    const timer = timers.after(timeoutMs, () =>
      settle(command.isReadOnly ? unavailable(cause) : uncertain(cause)),
    );
    this.#deferring.add(command);
    this.#promises++;
    vnode.pendingReplies++;
    returned.then(outcomeOf, thrownOutcome).then(settle, () => {});
    return (respond) => {
      onSettled = respond;
      respond(settled ?? { kind: 'later', hasRun: true });
    };
  }

  #watch(key: string, leftMs: number, respond: Respond): void {
    const { timers, limits } = this.#options.context;
    if (this.#watching >= limits.quorumRequestsMax) {
      respond(busy(limits.quorumRequestsMax));
      return;
    }
    if (this.#isStopping) {
      respond(again);
      return;
    }
    const watcher: Waiting = {
      respond,
      timer: timers.after(Math.min(leftMs, waitMsMax), () => this.#release(key, watcher)),
    };
    this.#watchers.set(key, (this.#watchers.get(key) ?? new Set()).add(watcher));
    this.#watching++;
    respond({ kind: 'later', hasRun: false });
  }

  #release(key: string, watcher: Waiting): void {
    const watchers = this.#watchers.get(key)!;
    watchers.delete(watcher);
    if (watchers.size === 0) this.#watchers.delete(key);
    this.#watching--;
    this.#options.context.timers.cancel(watcher.timer);
    watcher.respond(again);
  }

  /** Only `init` can throw outside the command itself. */
  #initFailure(error: unknown): ServiceAnswer {
    if (!(error instanceof ServiceError)) throw error;
    this.#options.context.warn(error);
    return thrownOutcome(error);
  }
}

/** An answer, or a function that delivers the answer to a promise. */
type Result = ServiceAnswer | ((respond: Respond) => void);

function answer(result: Result, respond: Respond): void {
  if (typeof result === 'function') result(respond);
  else respond(result);
}
