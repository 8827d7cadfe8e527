/** A service's vnode on a node: its role in the ring, its timers and its folder. */
import { partitionNameOf } from '../ring/index.js';
import { HostedVnode, ServiceError } from './hosted-vnode.js';
import type { Encoded, SavedVnode, ServiceDisk, ServiceVnode, VnodeRole } from './service.js';
import type { ServiceContext } from './service-context.js';
import type { Timer } from './timers.js';

export interface VnodeHost {
  readonly context: ServiceContext;
  readonly disk: ServiceDisk | undefined;
  readonly call: ServiceVnode['call'];
  /** Whether the vnode's timers may fire now. */
  isServing(vnode: PlacedVnode): boolean;
  /** Called when the service says that it has changed a key outside a command. */
  onChanged(vnode: PlacedVnode, key: string): void;
  /** Called whenever a key or the vnode's role changes. */
  onTouched(): void;
}

/** A timer that is due while its vnode is not serving is tried again after this time. */
const timerRetryMs = 100;

export class PlacedVnode {
  readonly hosted: HostedVnode;
  /** A partition ID. */
  readonly partition: number;
  /** Identifies the vnode in transfers. */
  readonly serial: number;
  /** The sets that collect this vnode's changed keys, one for each member that is copying the vnode. */
  readonly followers: { changed(key: string): void }[] = [];
  /** The number of promises that the vnode's commands have returned and not settled. */
  pendingReplies = 0;
  readonly #host: VnodeHost;
  readonly #timers = new Set<Timer>();
  #saved: SavedVnode;
  #folder: string | undefined;

  /** Throws a ServiceError if `init` fails. */
  constructor(host: VnodeHost, given: Pick<SavedVnode, 'partition' | 'role' | 'clusterId'> | SavedVnode) {
    const { service, name: node, environment } = host.context;
    const randomPart = () => Math.floor(environment.random() * 36 ** 8);
    const id = [randomPart(), randomPart()].map((part) => part.toString(36).padStart(8, '0')).join('');
    const partition = partitionNameOf(given.partition);
    this.#host = host;
    this.partition = given.partition;
    this.serial = randomPart();
    this.#saved = { name: `${partition}-${id}`, hasFolder: false, ...given, completeIn: 0 };
    this.hosted = new HostedVnode(service, given.partition, {
      id,
      node,
      folder: () => this.#openFolder(),
      nowMs: () => environment.wallMs(),
      log: (message) =>
        environment.log({
          level: 'info',
          event: 'service',
          service: service.name,
          partition,
          message: `${message}`,
        }),
      after: (delayMs, run) => this.#setTimer(delayMs, run, false),
      every: (intervalMs, run) => this.#setTimer(intervalMs, run, true),
      changed: (key) => host.onChanged(this, String(key)),
      call: host.call,
    });
    this.hosted.mayWait = false;
    try {
      this.hosted.start();
    } catch (error) {
      this.cancelTimers();
      if (!('name' in given)) this.removeFolder();
      throw error;
    }
  }

  get role(): VnodeRole {
    return this.#saved.role;
  }

  get saved(): SavedVnode {
    return this.#saved;
  }

  /** Changes the vnode's role or cluster. */
  assign(changes: Partial<Pick<SavedVnode, 'role' | 'clusterId'>>): void {
    this.#saved = { ...this.#saved, ...changes };
    this.#host.onTouched();
    this.#host.context.wake();
    try {
      if (this.#saved.hasFolder) this.#host.disk?.keepFolder(this.#saved);
    } catch (error) {
      this.#host.context.warn(error);
    }
  }

  /** Call this whenever a key may have changed. */
  touch(key: string): void {
    this.#host.onTouched();
    for (const follower of this.followers) follower.changed(key);
  }

  merge(key: string, data: Encoded): void {
    this.touch(key);
    this.hosted.merge(key, data);
  }

  /** Logs a failure instead of throwing it, because the key is safe elsewhere. */
  drop(key: string): void {
    this.touch(key);
    try {
      this.hosted.drop(key);
    } catch (error) {
      this.#host.context.warn(error);
    }
  }

  cancelTimers(): void {
    for (const timer of this.#timers) this.#host.context.timers.cancel(timer);
    this.#timers.clear();
  }

  removeFolder(): void {
    if (this.#saved.hasFolder) this.#host.disk?.removeFolder(this.#saved.name);
  }

  #openFolder(): string | undefined {
    const { disk } = this.#host;
    if (disk === undefined || this.#folder !== undefined) return this.#folder;
    this.#saved = { ...this.#saved, hasFolder: true };
    this.#folder = disk.keepFolder(this.#saved);
    return this.#folder;
  }

  #setTimer(delayMs: number, run: () => unknown, repeats: boolean): () => void {
    const { timers, service, warn } = this.#host.context;
    if (!(delayMs >= 0 && Number.isFinite(delayMs)))
      throw new Error(`a timer's delay must be 0 ms or more, got ${delayMs}`);
    const fail = (error: unknown) => warn(new ServiceError(service.name, 'a timer', undefined, error));
    let timer: Timer;
    const set = (afterMs: number) => {
      timer = timers.after(afterMs, fire);
      this.#timers.add(timer);
    };
    const fire = () => {
      this.#timers.delete(timer);
      if (this.role === 'spent') return;
      const isServing = this.#host.isServing(this);
      if (repeats || !isServing) set(isServing ? Math.max(1, delayMs) : timerRetryMs);
      try {
        const result = isServing ? run() : undefined;
        if (result instanceof Promise) result.catch(fail);
      } catch (error) {
        fail(error);
      }
    };
    set(delayMs);
    return () => {
      this.#timers.delete(timer);
      timers.cancel(timer);
    };
  }
}
