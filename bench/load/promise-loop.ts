// The load loop for drivers that implement `open`. Each worker awaits its operation, then starts the next one
// immediately or at the time that the `Dispatch` sets. If the driver throws or returns an invalid outcome,
// the operation counts as failed and the run continues.
import type { DrawKey, DrawValue, Session } from '../config/driver.js';
import { exhausted } from '../workload/generators/index.js';
import type { Dispatch } from '../workload/schedule/index.js';
import { casCreateStep, casReplaceStep, casWithoutValue } from './atomic-operations.js';
import { progressOf } from './dispatch-load.js';
import { LoadLoop, type LoadLoopOptions } from './load-loop.js';
import { threadOperationsMax } from './load-plan.js';
import type { OperationRecorder } from './operation-recorder.js';
import { createPacer, type Pacer, type WakeTimer } from './pacer.js';
import {
  applyOutcomes,
  crash,
  driverBug,
  isMissing,
  isOutcome,
  isThenable,
  PromiseVerifier,
} from './promise-outcome.js';
import type { TraceRecorder } from './trace-recorder.js';
import type { WindowRecorder } from './window-recorder.js';
import type { Workload, WorkloadStep } from './workload.js';

/** After this many synchronous operations in a row, the loop yields to the event loop. */
const syncOperationsPerTurn = 256;

export interface PromiseLoopOptions extends LoadLoopOptions {
  workload: Workload;
  /** Decides when each worker starts. Undefined if operations run back to back. */
  dispatch: Dispatch | undefined;
  /** Wakes the thread when the next operation is due. */
  timer: WakeTimer | undefined;
  /** Records reads and writes in a verified run. */
  verifier?: OperationRecorder | undefined;
  /** Records operations and times for replays. */
  recording?: TraceRecorder | undefined;
}

/**
 * Verification records one key and one value per operation, so a driver that asks for more gets this error.
 */
const onlyOne = 'in a verified run, an operation may generate only one';

/** What happens after an attempt: the next operation starts, this one is retried, or the worker stops. */
type Following = 'next' | 'retry' | 'stop';

export class PromiseLoop {
  readonly #options: PromiseLoopOptions;
  readonly #loop: LoadLoop;
  readonly #recorder: WindowRecorder;
  readonly #recording: TraceRecorder | undefined;
  readonly #workload: Workload;
  readonly #dispatch: Dispatch | undefined;
  readonly #pacer: Pacer | undefined;
  readonly #timedOut: number;
  readonly #isOpen: boolean;
  readonly #intendedUs: Float64Array;
  readonly #attempts: Int32Array;
  /** For each worker, the worker whose random streams generated its current operation. */
  readonly #owner: Int32Array;
  /**
   * The number of operations that this thread may still start. It is not used with a `Dispatch`, which
   * enforces the operation limit itself.
   */
  #toStart: number;
  readonly #verifier: PromiseVerifier | undefined;
  #sessions: readonly Session[] = [];
  #working = 0;
  /** The workers that have run out of keys. */
  readonly #exhausted = new Set<number>();
  #isTurnRequested = false;

  constructor(options: PromiseLoopOptions) {
    const { plan, recorder, workload, dispatch, clock } = options;
    this.#options = options;
    this.#recorder = recorder;
    this.#recording = options.recording;
    this.#workload = workload;
    this.#dispatch = dispatch;
    this.#isOpen = plan.mode.kind === 'rate';
    this.#intendedUs = new Float64Array(plan.workerIds.length);
    this.#attempts = new Int32Array(plan.workerIds.length);
    const { verifier } = options;
    this.#verifier = verifier && new PromiseVerifier({ recorder: verifier, workload, clock });
    this.#owner = Int32Array.from(plan.workerIds, (_, worker) => worker);
    this.#toStart = threadOperationsMax(plan);
    this.#timedOut = recorder.failure('timeout', false, `no reply within ${plan.timeoutMs} ms`);
    this.#loop = new LoadLoop(options, {
      start: (from, to) => this.#start(from, to),
      expire: (worker) => this.#expire(worker),
      drain: () => {
        this.#begin();
        return this.#isTurnRequested;
      },
      progress: () => {
        if (dispatch !== undefined) return progressOf(dispatch);
        if (this.#toStart <= 0) return 'done';
        return this.#working === this.#loop.stuck ? 'blocked' : 'running';
      },
    });
    if (dispatch !== undefined) this.#pacer = createPacer(clock, plan, options.timer!, () => this.#onDue());
  }

  begin(sessions: readonly Session[]): void {
    this.#sessions = sessions;
    this.#working = sessions.length;
    this.#loop.begin();
  }

  #start(from: number, to: number): void {
    for (let worker = from; worker < to; worker++) {
      if (this.#dispatch === undefined) void this.#work(worker);
      else this.#dispatch.release(worker, this.#loop.nowUs);
    }
    this.#begin();
  }

  /** This loop never blocks the thread, because a client library may have background work to do. */
  takeSleptMs(): number {
    return 0;
  }

  get endUs(): number {
    return this.#loop.endUs;
  }

  /** Total time spent busy-waiting. */
  get waitedUs(): number {
    return this.#pacer?.waitedUs ?? 0;
  }

  stop(): void {
    this.#loop.interrupt();
  }

  /** Runs a worker's operations back to back. */
  async #work(worker: number): Promise<void> {
    const loop = this.#loop;
    let syncOperations = 0;
    let following: Following = 'next';
    while (following === 'retry' || (following === 'next' && !loop.isEnding && this.#toStart > 0)) {
      if (following === 'next') {
        if (!this.#draw(worker, worker)) {
          following = 'stop';
          break;
        }
        this.#toStart--;
      }
      let returned = this.#send(worker);
      if (isThenable(returned)) {
        syncOperations = 0;
        try {
          returned = await returned;
        } catch (error) {
          returned = crash(error);
        }
      } else {
        syncOperations++;
      }
      following = this.#ended(worker, returned);
      if ((syncOperations >= syncOperationsPerTurn || loop.isStarving) && following === 'next') {
        syncOperations = 0;
        await new Promise<void>((resolve) => setImmediate(resolve));
        loop.readClock();
      }
    }
    this.#working--;
    if (this.#working === 0) loop.stop(following === 'stop' ? 'all-workers-stopped' : 'completed');
    if (loop.isEnding) loop.finishWhenIdle();
  }

  #onDue(): void {
    this.#loop.readClock();
    if (this.#loop.isEnding) this.#loop.finishWhenIdle();
    else this.#begin();
  }

  /** Starts the operations that are due. */
  #begin(): void {
    const dispatch = this.#dispatch;
    if (dispatch === undefined) return;
    const loop = this.#loop;
    let syncOperations = 0;
    while (syncOperations < syncOperationsPerTurn && !loop.isStarving) {
      const worker = dispatch.take(loop.nowUs, loop.endUs);
      if (worker < 0) break;
      this.#intendedUs[worker] = dispatch.intendedUs;
      if (!this.#draw(worker, dispatch.owner)) {
        this.#exhaust(worker, dispatch.owner);
        continue;
      }
      if (this.#isOpen)
        this.#recorder.lag(this.#options.clock.nowUs() - dispatch.eligibleUs, dispatch.intendedUs);
      if (this.#operate(worker)) syncOperations++;
    }
    if (syncOperations === syncOperationsPerTurn || loop.isStarving) {
      this.#requestTurn();
      return;
    }
    const isIdle = loop.inFlight === 0 && dispatch.nextUs === Number.POSITIVE_INFINITY;
    if (isIdle && dispatch.isExhausted) loop.stop(this.#working === 0 ? 'all-workers-stopped' : 'completed');
    this.#pacer!.arm(loop.isEnding ? Number.POSITIVE_INFINITY : dispatch.nextUs, dispatch.laterUs);
  }

  /** Continues after the event loop has checked its sockets. */
  #requestTurn(): void {
    if (this.#isTurnRequested) return;
    this.#isTurnRequested = true;
    setImmediate(() => {
      this.#isTurnRequested = false;
      this.#onDue();
    });
  }

  /** Runs the worker's current operation. Returns true if it completed synchronously. */
  #operate(worker: number): boolean {
    for (;;) {
      const returned = this.#send(worker);
      if (isThenable(returned)) {
        void this.#await(worker, returned);
        return false;
      }
      const following = this.#ended(worker, returned);
      if (following === 'retry') continue;
      this.#free(worker, following);
      return true;
    }
  }

  async #await(worker: number, pending: PromiseLike<unknown>): Promise<void> {
    let returned: unknown;
    try {
      returned = await pending;
    } catch (error) {
      returned = crash(error);
    }
    const following = this.#ended(worker, returned);
    if (following === 'retry') this.#operate(worker);
    else this.#free(worker, following);
    if (this.#loop.isEnding) this.#loop.finishWhenIdle();
    else this.#begin();
  }

  #free(worker: number, following: Following): void {
    if (following !== 'stop') {
      this.#dispatch!.release(worker, this.#loop.nowUs);
      return;
    }
    this.#dispatch!.retire(worker);
    this.#working--;
    if (this.#working === 0) this.#loop.stop('all-workers-stopped');
  }

  /** Generates the worker's next operation. Returns false if `owner` has run out of keys. */
  #draw(worker: number, owner: number): boolean {
    this.#owner[worker] = owner;
    this.#attempts[worker] = 0;
    const operation = this.#workload.draw(worker, owner);
    if (operation === exhausted) return false;
    if (this.#workload.steps[operation] === undefined) this.#verifier?.prepare(worker, operation);
    return true;
  }

  #exhaust(worker: number, owner: number): void {
    this.#dispatch!.giveBack(worker, this.#loop.nowUs);
    this.#exhausted.add(owner);
    if (this.#exhausted.size === this.#owner.length) this.#loop.stop('all-workers-stopped');
  }

  /** Calls the driver and returns its result, which should be an outcome or a promise of one. */
  #send(worker: number): unknown {
    const loop = this.#loop;
    const { name } = this.#workload.operations[this.#workload.operation[worker]!]!;
    const steps = this.#workload.steps[this.#workload.operation[worker]!];
    const draws = this.#draws(worker);
    loop.inFlight++;
    const startedUs = this.#options.clock.nowUs();
    loop.startedUs[worker] = startedUs;
    if (!this.#isOpen && this.#attempts[worker] === 0) this.#intendedUs[worker] = startedUs;
    try {
      const session = this.#sessions[worker]!;
      if (steps === undefined) return session.run(name, draws.drawKey, draws.drawValue);
      return this.#workload.isCas(this.#workload.operation[worker]!)
        ? this.#runCas(worker, steps, draws)
        : this.#runSteps(worker, steps, draws);
    } catch (error) {
      return crash(error);
    }
  }

  /**
   * Runs the steps of one operation on one key. A failed step or a timeout ends the operation, but a read
   * that finds nothing does not. A `get_or_put` ends after a hit. After a miss and a successful put, it
   * returns the outcome of the read.
   */
  async #runSteps(
    worker: number,
    steps: readonly WorkloadStep[],
    { drawKey, drawValue }: { drawKey: DrawKey; drawValue: DrawValue },
  ): Promise<unknown> {
    const key = drawKey();
    const session = this.#sessions[worker]!;
    const isExpired = (): boolean => this.#loop.startedUs[worker] === Number.POSITIVE_INFINITY;
    const isGetOrPut = this.#workload.isGetOrPut(this.#workload.operation[worker]!);
    let outcome: unknown;
    let miss: unknown;
    for (const step of steps) {
      if (isExpired()) return outcome;
      if ('waitMs' in step) {
        await new Promise<void>((resolve) => setTimeout(resolve, step.waitMs));
        continue;
      }
      const { name, outcomes, step: position } = this.#workload.operations[step.operation]!;
      const value = this.#verifier === undefined ? drawValue : () => this.#workload.value(worker);
      const run = (): unknown => session.run(name, () => key, value);
      const reply = await (this.#verifier?.step(worker, step.operation, run, isExpired) ?? run());
      outcome = applyOutcomes(reply, outcomes);
      if (!isOutcome(outcome)) return outcome;
      // The earlier steps have taken effect and a retry would repeat them, so the failure is marked as
      // indefinite.
      if (outcome.kind === 'failed' && !position!.isFirst) return { ...outcome, definite: false };
      // Discard the latency that the driver measured, because it covers only this step and omits the other
      // steps and the waits.
      if (outcome.kind === 'ok') outcome = { ...outcome, elapsedUs: undefined };
      else if (outcome.kind !== 'missing') return outcome;
      if (isGetOrPut && miss === undefined) {
        if (!isMissing(reply) && !isMissing(outcome)) return outcome;
        miss = outcome;
      }
    }
    return miss ?? outcome;
  }

  /** Reads a key, and then writes it on the condition that it is unchanged. */
  async #runCas(
    worker: number,
    steps: readonly WorkloadStep[],
    { drawKey }: { drawKey: DrawKey },
  ): Promise<unknown> {
    const key = drawKey();
    const session = this.#sessions[worker]!;
    const isExpired = (): boolean => this.#loop.startedUs[worker] === Number.POSITIVE_INFINITY;
    const request = async (index: number, expected?: Buffer | null): Promise<unknown> => {
      const { operation } = steps[index] as { operation: number };
      const { name, outcomes } = this.#workload.operations[operation]!;
      const run = async (): Promise<unknown> => {
        const reply = await session.run(
          name,
          () => key,
          () => this.#workload.value(worker),
          expected,
        );
        return expected !== undefined && isMissing(reply) ? { kind: 'mismatch' } : reply;
      };
      return applyOutcomes(
        await (this.#verifier?.step(worker, operation, run, isExpired) ?? run()),
        outcomes,
      );
    };
    const read = await request(0);
    if (isExpired() || !isOutcome(read) || (read.kind !== 'ok' && read.kind !== 'missing')) return read;
    const expected = read.kind === 'ok' ? read.value : null;
    if (expected === undefined) return { kind: 'failed', ...casWithoutValue };
    const outcome = await request(expected === null ? casCreateStep : casReplaceStep, expected);
    // A latency that the driver measured would omit the read.
    return isOutcome(outcome) && outcome.kind === 'ok' ? { ...outcome, elapsedUs: undefined } : outcome;
  }

  /** Handles the result that the driver returned for an attempt. */
  #ended(worker: number, returned: unknown): Following {
    const loop = this.#loop;
    loop.readClock();
    this.#pacer?.interrupted();
    const startedUs = loop.startedUs[worker]!;
    // After a timeout, `expire` has already counted the operation.
    if (startedUs === Number.POSITIVE_INFINITY) {
      loop.stuck--;
      return this.#followingOf(returned);
    }
    loop.startedUs[worker] = Number.POSITIVE_INFINITY;
    loop.inFlight--;
    const operation = this.#workload.operation[worker]!;
    const serviceUs = loop.nowUs - startedUs;
    // Each step was verified and counted when it ended.
    if (this.#workload.steps[operation] !== undefined) return this.#record(worker, returned, serviceUs);
    this.#verifier?.ended(worker, operation, returned, { callUs: startedUs, returnUs: loop.nowUs });
    return this.#record(
      worker,
      applyOutcomes(returned, this.#workload.operations[operation]!.outcomes),
      serviceUs,
    );
  }

  #record(worker: number, returned: unknown, serviceUs: number): Following {
    const outcome = isOutcome(returned) ? returned : driverBug(returned);
    const recorder = this.#recorder;
    const operation = this.#workload.operation[worker]!;
    const { nowUs } = this.#loop;
    const intendedUs = this.#intendedUs[worker]!;
    const responseUs = nowUs - intendedUs;
    switch (outcome.kind) {
      case 'ok': {
        this.#recording?.add(worker, intendedUs);
        const { units = 1, elapsedUs = serviceUs } = outcome;
        // The response time still includes the wait before the request was sent.
        recorder.ok(operation, units, responseUs - serviceUs + elapsedUs, elapsedUs, nowUs);
        return 'next';
      }
      case 'missing':
        this.#recording?.add(worker, intendedUs);
        recorder.ok(operation, 1, responseUs, serviceUs, nowUs);
        recorder.missing(operation, responseUs, nowUs);
        return 'next';
      case 'mismatch':
        this.#recording?.add(worker, intendedUs);
        recorder.ok(operation, 1, responseUs, serviceUs, nowUs);
        recorder.mismatched(operation, responseUs, nowUs);
        return 'next';
      case 'failed': {
        const { code, definite = false, message = code } = outcome;
        if (this.#isRetried(worker, definite)) {
          recorder.retried(operation, intendedUs);
          return 'retry';
        }
        this.#recording?.add(worker, intendedUs);
        recorder.failed(operation, recorder.failure(code, definite, message), responseUs, nowUs);
        this.#loop.failed(code === 'crash');
        return 'next';
      }
      default:
        return this.#followingOf(outcome);
    }
  }

  /** Decides whether the worker continues after an outcome that is not counted in the statistics. */
  #followingOf(returned: unknown): Following {
    if (!isOutcome(returned)) return 'next';
    if (returned.kind === 'abort') this.#loop.stop('aborted', returned.reason);
    return returned.kind === 'stop' || returned.kind === 'abort' ? 'stop' : 'next';
  }

  #isRetried(worker: number, definite: boolean): boolean {
    const { max, on } = this.#options.plan.retries;
    if (this.#attempts[worker]! >= max || this.#loop.isEnding || (on === 'definite' && !definite))
      return false;
    this.#attempts[worker]! += 1;
    return true;
  }

  /** Counts the operation as a timeout. Its worker stays busy until the driver returns. */
  #expire(worker: number): void {
    const loop = this.#loop;
    const operation = this.#workload.operation[worker]!;
    this.#verifier?.expired(worker, operation, loop.startedUs[worker]!);
    loop.giveUp(worker);
    this.#recording?.add(worker, this.#intendedUs[worker]!);
    const responseUs = loop.nowUs - this.#intendedUs[worker]!;
    this.#recorder.failed(operation, this.#timedOut, responseUs, loop.nowUs);
    try {
      this.#sessions[worker]!.cancel?.();
    } catch {
      // Ignore the error. The operation already counts as failed, and an error in the driver must not end the
      // run.
    }
    loop.failed(false);
  }

  /**
   * Returns the functions through which the driver gets keys and values. The first key and value were
   * generated before timing of the operation started. Further ones are generated on demand.
   */
  #draws(worker: number): { drawKey: () => number | Buffer; drawValue: () => Buffer } {
    const workload = this.#workload;
    const owner = this.#owner[worker]!;
    const isVerified = this.#verifier !== undefined;
    let keyTaken = false;
    let valueTaken = false;
    return {
      drawKey: () => {
        if (keyTaken && isVerified) throw new Error(`${onlyOne} key`);
        if (keyTaken) return workload.drawKey(worker, owner);
        keyTaken = true;
        return workload.key(worker);
      },
      drawValue: () => {
        if (valueTaken && isVerified) throw new Error(`${onlyOne} value`);
        if (valueTaken) return workload.drawValue(worker, owner);
        valueTaken = true;
        return workload.value(worker);
      },
    };
  }
}
