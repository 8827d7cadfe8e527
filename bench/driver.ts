// The driver interface: all that rkv needs to know to put load on a store. A driver module has a `Driver` as its default
// export. Write `open`; built-in drivers also have `openTicketed`, a faster path without a promise per operation.
import type { CommandSyntax, StoreCommand } from './commands/command-template.js';
import type { Outcomes } from './commands/outcomes.js';
import type { BenchConfigInput } from './schema.js';

/**
 * How one operation ended.
 * - ok: it succeeded. `units` (default 1) is the number that it counts for. `value` is the value of a read, which `--verify`
 *   checks. `elapsedUs` is a latency in microseconds that the driver has measured, and replaces that of rkv.
 * - missing: a read that succeeded and found no value. It counts as a success, and is reported separately.
 * - failed: with `definite`, the operation certainly had no effect; when in doubt, leave it out.
 * - silent: not counted at all.
 * - stop: this worker starts no further operation, for example because its keys are used up.
 * - abort: the whole run ends now, with exit code 1 and the reason; this operation is not counted.
 * `deletion` belongs to a delete, and to a read that found nothing.
 */
export type Outcome =
  | {
      kind: 'ok';
      units?: number | undefined;
      value?: Buffer | undefined;
      elapsedUs?: number | undefined;
      deletion?: Deletion | undefined;
    }
  | { kind: 'missing'; deletion?: Deletion | undefined }
  | { kind: 'failed'; code: string; definite?: boolean | undefined; message?: string | undefined }
  | { kind: 'silent' }
  | { kind: 'stop' }
  | { kind: 'abort'; reason: string };

/**
 * The delete that emptied a key, if the store reports it; `--verify` needs it to check deleted keys. Either a text that
 * identifies the delete, the same in its own outcome and in those of reads; or the revision of the store at that moment, a
 * number that every write raises. Null: the delete found nothing, and changed nothing.
 */
export type Deletion = string | number | null;

/** Draws the next key: a number for integer generators, bytes for the others and with `--key-prefix`. */
export type DrawKey = () => number | Buffer;
/** Draws the next value. The bytes may be shared with later values: copy them to keep or change them. */
export type DrawValue = () => Buffer;

/** One worker's connection to the store. `run` is never called again before its promise has settled. */
export interface Session {
  run(operation: string, drawKey: DrawKey, drawValue: DrawValue): Outcome | Promise<Outcome>;
  /**
   * Called when the pending `run` has timed out. Cancel the request so that its promise settles: the worker starts no
   * other operation until then.
   */
  cancel?(): void;
  close?(): void | Promise<void>;
}

/** The settings of the run for a driver. */
export interface DriverOptions {
  /** Host and port of each endpoint, in their order; the driver's default when none was set. */
  readonly endpoints: readonly { readonly host: string; readonly port: number }[];
  /** One connection per load thread and endpoint, or one per worker. */
  readonly connections: 'shared' | 'per-worker';
  /** With `shared`, for a driver that `takesConnectionCount`: this many per load thread and endpoint, instead of one. */
  readonly connectionsPerServer?: number | undefined;
  /** An operation that takes longer fails with the code `timeout`. */
  readonly timeoutMs: number;
  readonly concurrentWorkers: number;
  /** The endpoints are a cluster that rkv has started for this run, which has no logins. */
  readonly isBundled?: boolean | undefined;
  /** `driverOptions` of the configuration. */
  readonly settings: Readonly<Record<string, unknown>>;
}

/** The settings of the run, and the state of one worker. */
export interface WorkerOptions extends DriverOptions {
  /** The keys that this worker has put, for `get_own_puts`; both calls take constant time. */
  readonly ownPuts: {
    add(key: number): void;
    /** One of the distinct keys added, each equally likely; undefined when there is none. */
    pick(): number | undefined;
  };
}

/**
 * What a driver knows of its store outside of the load, on a connection of its own. Leave out what the store cannot say or do:
 * without `countKeys`, users are not told what it holds; without the other two, `--clean-up` reads and deletes single keys
 * with `get` and `delete`. Any of these may reject with an error of one sentence.
 */
export interface StoreMaintenance {
  /** Where in the store the keys are, for people: `db 0`, `table rkv_bench`. */
  readonly place?: string;
  /** How many keys it holds, about. It must be cheap: the run waits for it, a second at most. */
  countKeys?(): Promise<number | undefined>;
  /** Some of the keys that begin with `prefix`; none only if there is none. */
  findKeys?(prefix: Buffer): Promise<readonly Buffer[]>;
  /** Deletes every key that begins with `prefix`, and nothing else; resolves with their number. */
  deleteKeys?(prefix: Buffer): Promise<number>;
  close(): void | Promise<void>;
}

export interface Driver {
  readonly name: string;
  /** One sentence for `rkv bench drivers` and for error messages. */
  readonly description?: string;
  /** The operations that `run` understands; omit to accept any name, also `get_own_puts` of the default load. */
  readonly operations?: readonly string[];
  /** Where the driver connects when no endpoint is given, as `host:port`; omit if it connects nowhere. */
  readonly defaultEndpoint?: string;
  /** rkv starts a cluster of its own for this driver when no endpoint is given. */
  readonly bundledCluster?: boolean;
  /** It supports logins and TLS: the flags for them become `user`, `passwordFile` and `tls` in its settings. */
  readonly logsIn?: boolean;
  /**
   * It sends any command of its store, as `--command` gives it; with `openTicketed` only. `text`: a command is one text, in
   * which quotes and spaces are the store's; `sql`: statements, whose placeholders become parameters; otherwise words.
   */
  readonly takesCommands?: boolean | CommandSyntax;
  /** It opens `connectionsPerServer` connections; otherwise a number for `--connections` is refused. */
  readonly takesConnectionCount?: boolean;
  /** False: it never reports the values of reads, so `--verify` is refused. */
  readonly handsOverReads?: boolean;
  /** All records are gone when the sessions close, so nothing can be loaded before a run. */
  readonly forgetsAtClose?: boolean;
  /** Default settings of benchmarks with this driver; a configuration and flags override them. */
  readonly defaults?: BenchConfigInput;
  /** Opens worker `workerId` (1 to N). An error ends the run before it begins, with its message. */
  open?(workerId: number, options: WorkerOptions): Session | Promise<Session>;
  /** For what happens to the store before and after the load. */
  openMaintenance?(options: DriverOptions): Promise<StoreMaintenance>;
  /** The fast path; used instead of `open` when present. */
  openTicketed?(context: TicketedContext): Promise<TicketedSession>;
}

/** Checks the shape at compile time and returns its argument. */
export function defineDriver(driver: Driver): Driver {
  return driver;
}

/** How an operation of a ticketed session ended; see `Outcome`. */
export const ticketOk = 0;
export const ticketMissing = 1;
/** Failures are `ticketFailed + index`, where the index comes from `TicketedContext.failure`. */
export const ticketFailed = 16;

/**
 * The fast path. A ticket is the number of a worker within its load thread (0 to workers - 1). A worker has at most one
 * operation in flight, so the ticket identifies the operation, and the loop keeps its state in arrays indexed by ticket.
 */
export interface TicketedContext {
  readonly options: DriverOptions;
  /** Number of tickets in this load thread. */
  readonly workers: number;
  /** The operations by index; resolved once, so that the hot path compares integers. */
  readonly operations: readonly TicketedOperation[];
  /** Key and value of each ticket, drawn before the clock starts, valid until `complete`. */
  readonly keys: ByteSlots;
  readonly values: ByteSlots;
  /** Both, and the further fields of commands; present where an operation has commands. */
  readonly slots?: readonly ByteSlots[] | undefined;
  /** The key as an integer when the key generator draws integers; otherwise -1. */
  readonly keyIntegers: Float64Array;
  /** Registers a kind of failure once and returns its index. `example` is a message for people. */
  failure(code: string, definite: boolean, example: string): number;
  /** Replies have arrived: reads the clock once for all the completions that follow. */
  arrived(): void;
  /**
   * The operation of `ticket` ended with `result` (ticketOk, ticketMissing or ticketFailed + index).
   * The worker's next operation is submitted from within this call, unless the session has `batchesConnections`.
   */
  complete(ticket: number, result: number): void;
  /**
   * Present with `--verify`: pass the value of each read, `source[start..end)`, before its `complete`. The bytes are not
   * needed afterwards. If it is absent, skip the values: that is faster.
   */
  readonly observe?: ((ticket: number, source: Buffer, start: number, end: number) => void) | undefined;
  /**
   * Present with `--verify` if keys are deleted: pass the name of the delete that emptied a key, before the `complete` of
   * that delete, and of each read that found nothing.
   */
  readonly observeDeletion?:
    | ((ticket: number, source: Buffer, start: number, end: number) => void)
    | undefined;
  /**
   * Reports that the driver sent the request of `ticket` again after a reply without effect, such as a redirect. It is
   * counted as a retry, so that the results show it.
   */
  resent?(ticket: number): void;
  /** All arrived replies are completed: takes the start time of the operations submitted meanwhile, then flushes. */
  settled(): void;
}

export interface TicketedOperation {
  readonly name: string;
  readonly kind: 'get' | 'put' | 'delete';
  /** In place of the driver's operation of that name: commands to send together, whose numbers are places in `slots`. */
  readonly commands?: readonly StoreCommand[];
  /** What the user says its replies count as. The load loop sees to errors and to `missing`; only a driver knows `zero`. */
  readonly outcomes?: Outcomes;
  /**
   * Set when this is one step of a multi-step operation. Every step has its own entry in `operations`, and waits do not
   * count as steps here. All steps of an operation use the same ticket. A driver with session state, such as an open
   * transaction, must send them on one connection, and must fail a later step if that connection was lost in between.
   */
  readonly step?: { readonly isFirst: boolean; readonly isLast: boolean };
}

/** Bytes of slot i are buffer[i] from start[i] to end[i]; a view, so nothing is copied to hand them over. */
export interface ByteSlots {
  readonly buffers: Buffer[];
  readonly start: Int32Array;
  readonly end: Int32Array;
}

/**
 * All the workers of one load thread on one session. While none of its operations is in flight, the thread may be blocked for
 * three milliseconds at a time.
 */
export interface TicketedSession {
  /**
   * Set it when replies arrive on several connections. A closed loop with many operations in flight then reads the replies
   * of all connections before it submits the next operations, in the same turn of the event loop.
   */
  readonly batchesConnections?: boolean;
  /** Queues one operation; it must not complete before `flush`. */
  submit(ticket: number, operation: number): void;
  /** Sends the queued operations. Called once per batch, directly after the start time was taken; completes nothing. */
  flush(): void;
  /**
   * The request of `ticket` has timed out. Cancel it and call `complete`, either now or as soon as the store confirms the
   * cancellation. It counts as a timeout whatever the result. The worker stays busy until then.
   */
  expire(ticket: number): void;
  /**
   * A multi-step operation has ended before its last step was submitted, because a step failed or the operation timed
   * out during a wait. Roll back and release what it holds. No request of `ticket` is in flight, and this must not
   * complete one. It is called before the ticket's next `submit`, and a `flush` follows.
   */
  abandon?(ticket: number): void;
  close(): Promise<void>;
}
