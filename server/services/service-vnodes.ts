/**
 * A node's vnodes of one service, from creation to disposal, and across a restart.
 *
 * Invariant: a vnode that has started to hand its keys off for good is frozen. No request reaches it again, and
 * a later request for its partition gets a new vnode. A vnode's ID therefore never outlives its keys.
 */
import { selfNumber } from '../peers/member-registry.js';
import { positionOf, ringSizeOf } from '../ring/index.js';
import { PlacedVnode, type VnodeHost } from './placed-vnode.js';
import type { SavedKeys } from './service.js';
import { batchesOf, restoreBatch } from './vnode-snapshot.js';

/** How long each tick may spend on dropping keys, and after how many keys it looks at the clock. */
const purgeMs = 5;
const purgeStepKeys = 64;

/** Drops the keys of a vnode that match, a few at a time. */
interface Purge {
  readonly vnode: PlacedVnode;
  readonly matches: (key: string) => boolean;
  keys: string[] | undefined;
}

type ServiceVnodesOptions = Omit<VnodeHost, 'onTouched'> & {
  /** Called before a vnode stops taking requests. */
  onFrozen(vnode: PlacedVnode): void;
};

export class ServiceVnodes {
  /** The vnodes that requests and transfers can reach, by partition ID. */
  readonly current = new Map<number, PlacedVnode>();
  /** The vnodes that are held or stray. */
  readonly frozen = new Set<PlacedVnode>();
  /** The partitions that were complete at the last shutdown. */
  readonly restored = new Set<number>();
  readonly #host: VnodeHost & ServiceVnodesOptions;
  readonly #spent = new Set<PlacedVnode>();
  #purges: Purge[] = [];
  #hasSnapshot = false;

  constructor(options: ServiceVnodesOptions) {
    this.#host = { onTouched: () => this.#removeSnapshot(), ...options };
  }

  /** Returns a partition's vnode, creating it if necessary. Throws a ServiceError if `init` fails. */
  at(partition: number): PlacedVnode {
    let vnode = this.current.get(partition);
    if (vnode === undefined) {
      const { served } = this.#host.context;
      // A node that waits to be admitted does not hold the cluster's keys yet.
      const clusterId = served.ring.epoch === 0 ? '' : served.ring.clusterId;
      vnode = new PlacedVnode(this.#host, {
        partition,
        role: served.owns(partition) ? 'owned' : 'copy',
        clusterId,
      });
      this.current.set(partition, vnode);
    }
    return vnode;
  }

  /** Like `at`, for a request that may write. */
  toWrite(partition: number): PlacedVnode {
    const vnode = this.at(partition);
    if (vnode.role === 'copy') vnode.assign({ role: 'hints' });
    return vnode;
  }

  /** Whether a partition will be this node's once the pending changes are complete. */
  isComing(partition: number): boolean {
    const owners = this.#host.context.served.current.next?.owners;
    return owners?.length === ringSizeOf(partition) && owners[positionOf(partition)] === selfNumber;
  }

  /** Gives each vnode the role that the ring implies. */
  ringChanged(): void {
    const { served } = this.#host.context;
    const { clusterId, members } = served.ring;
    for (const vnode of this.current.values()) {
      const { partition, role } = vnode;
      const isForeign = vnode.saved.clusterId !== clusterId;
      if (isForeign && members.length > 1) this.freeze(vnode, 'stray');
      else if (served.owns(partition)) {
        if (isForeign || role !== 'owned') vnode.assign({ role: 'owned', clusterId });
      } else if (role === 'owned') this.freeze(vnode, 'held');
      else if (role === 'copy' && !this.isComing(partition)) this.dispose(vnode);
    }
  }

  freeze(vnode: PlacedVnode, role: 'held' | 'stray'): void {
    this.#retire(vnode);
    this.frozen.add(vnode);
    vnode.assign({ role });
  }

  /** Drops all of a vnode's keys, and then stops it. */
  dispose(vnode: PlacedVnode): void {
    if (!this.frozen.delete(vnode)) this.#retire(vnode);
    this.#spent.add(vnode);
    vnode.assign({ role: 'spent' });
    this.purge(vnode, () => true);
  }

  purge(vnode: PlacedVnode, matches: Purge['matches']): void {
    this.#purges.push({ vnode, matches, keys: undefined });
  }

  isPurging(partition: number): boolean {
    const current = this.current.get(partition);
    return this.#purges.some(({ vnode }) => vnode === current);
  }

  /** Continues the purges, and stops the vnodes that are done. At a shutdown, it finishes them all. */
  tick(isClosing = false): void {
    if (this.#purges.length === 0) return;
    const { environment } = this.#host.context;
    const untilMs = environment.nowMs() + purgeMs;
    const hasTime = () => isClosing || environment.nowMs() < untilMs;
    this.#purges = this.#purges.filter((purge) => {
      // A reply that is still being prepared may need the key or its files.
      if (!hasTime() || (purge.vnode.pendingReplies > 0 && !isClosing)) return true;
      purge.keys ??= this.#attempt(() => purge.vnode.hosted.keys()) ?? [];
      while (purge.keys.length > 0 && hasTime())
        for (const key of purge.keys.splice(-purgeStepKeys)) if (purge.matches(key)) purge.vnode.drop(key);
      return purge.keys.length > 0;
    });
    for (const vnode of this.#spent) {
      if (this.#purges.some((purge) => purge.vnode === vnode)) continue;
      this.#spent.delete(vnode);
      vnode.cancelTimers();
      this.#attempt(() => vnode.hosted.stop('handed-off'));
      this.#attempt(() => vnode.removeFolder());
    }
  }

  /** Restores the vnodes from the data directory. Throws if that fails, and then changes nothing on disk. */
  load(): void {
    const { disk, context } = this.#host;
    const loaded = new Map<string, PlacedVnode>();
    if (disk === undefined) return;
    for (const batch of disk.load()) {
      const saved = batch.vnode;
      const vnode = loaded.get(saved.name) ?? new PlacedVnode(this.#host, saved);
      loaded.set(saved.name, vnode);
      // If the node has run without the service since, the vnode has missed writes.
      if (saved.completeIn > 0 && saved.completeIn === context.incarnation - 1)
        this.restored.add(saved.partition);
      restoreBatch(vnode, batch, { context, disk });
    }
    for (const vnode of loaded.values()) {
      const { role, partition } = vnode;
      // The sender of an unfinished copy starts again.
      if (role === 'copy' || role === 'spent') {
        this.#spent.add(vnode);
        this.purge(vnode, () => true);
      } else if (role === 'held' || role === 'stray' || this.current.has(partition)) this.frozen.add(vnode);
      else this.current.set(partition, vnode);
    }
    this.#hasSnapshot = true;
  }

  /** Saves the keys and stops all vnodes. Throws if some keys could not be saved. */
  close(isComplete: (vnode: PlacedVnode) => boolean): void {
    for (const vnode of [...this.current.values()]) if (vnode.role === 'copy') this.dispose(vnode);
    this.tick(true);
    const vnodes = [...this.current.values(), ...this.frozen];
    const failures: unknown[] = [];
    const { context, disk } = this.#host;
    const onLost = (error: unknown) => failures.push(error);
    function* batches(): Generator<SavedKeys> {
      for (const vnode of vnodes)
        yield* batchesOf(vnode, { context, disk: disk!, isComplete: isComplete(vnode), onLost });
    }
    try {
      disk?.saveSnapshot(batches());
    } catch (error) {
      failures.push(error);
    }
    for (const vnode of vnodes) {
      vnode.cancelTimers();
      try {
        vnode.hosted.stop('shutdown');
      } catch (error) {
        failures.push(error);
      }
    }
    if (failures.length > 0) throw failures[0];
  }

  /** After a crash, an outdated snapshot would bring back old state, and would pass for complete. */
  #removeSnapshot(): void {
    if (!this.#hasSnapshot) return;
    this.#hasSnapshot = false;
    this.#attempt(() => this.#host.disk?.removeSnapshot());
  }

  #retire(vnode: PlacedVnode): void {
    this.#host.onFrozen(vnode);
    this.current.delete(vnode.partition);
    this.restored.delete(vnode.partition);
    vnode.cancelTimers();
  }

  #attempt<Result>(run: () => Result): Result | undefined {
    try {
      return run();
    } catch (error) {
      this.#host.context.warn(error);
      return undefined;
    }
  }
}
