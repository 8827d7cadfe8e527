// Injects the planned faults on time, and undoes each after its duration or when the run ends for any reason.
// Faults may overlap, but membership changes run one at a time. A fault that fails is reported, and the run
// continues. Command faults run here. Faults on the bundled cluster are in bench/stores/bundled-cluster.ts.

import { spawn, spawnSync } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { reasonOf } from '../../platform/rkv-error.js';
import { reasonOfFailure, redactCommand } from '../output/index.js';
import { type CommandFault, faultOutputFile, type PlannedFault, rulesOf } from './planned-fault.js';

export type Undo = () => Promise<void>;

interface FaultActions {
  /**
   * Injects the fault and resolves with a function that undoes it. Rejects with the reason if it cannot be
   * injected.
   */
  perform(fault: PlannedFault, number: number): Promise<Undo | undefined>;
}

/**
 * - done: the fault ran as planned.
 * - cut-short: the run ended during the fault, which was then undone.
 * - failed: the fault could not be injected or undone, and `message` has the reason.
 * - not-begun: the run ended before the fault was due.
 */
type FaultState = 'done' | 'cut-short' | 'failed' | 'not-begun';

export interface FaultOutcome {
  fault: PlannedFault;
  state: FaultState;
  message: string | null;
  /** Times are since the start of the run. `toMs` is null if the fault lasted until the end. */
  fromMs: number;
  /**
   * When the undo started, or null if there was none. A killed server is restarted at this time and is ready
   * at `toMs`.
   */
  undoneFromMs: number | null;
  toMs: number | null;
  /** Set for a fault that was injected from the live page. */
  unplanned?: true;
}

interface FaultRunnerOptions {
  faults: readonly PlannedFault[];
  actions: FaultActions;
  note(line: string): void;
  /** Called when a fault starts, when its undo starts, and when it ends. */
  onChange?(outcomes: readonly FaultOutcome[]): void;
}

export class FaultRunner {
  readonly #options: FaultRunnerOptions;
  readonly #outcomes: FaultOutcome[];
  readonly #ending = new AbortController();
  readonly #timers: NodeJS.Timeout[] = [];
  readonly #running: Promise<void>[] = [];
  #membership: Promise<void> = Promise.resolve();
  #startedMs = 0;

  constructor(options: FaultRunnerOptions) {
    this.#options = options;
    this.#outcomes = options.faults.map(notBegun);
  }

  /** The current state of every fault. */
  get outcomes(): readonly FaultOutcome[] {
    return this.#outcomes;
  }

  /** `startedMs` is the start of the run on the `performance.now()` clock. */
  begin(startedMs: number): void {
    this.#startedMs = startedMs;
    this.#outcomes.forEach((outcome, index) => {
      const waitMs = Math.max(0, outcome.fault.atMs - this.#nowMs());
      this.#timers.push(setTimeout(() => this.#running.push(this.#start(outcome, index)), waitMs));
    });
  }

  /** Injects an unplanned fault now. Does nothing if the run has ended. */
  add(fault: PlannedFault): void {
    if (this.#ending.signal.aborted) return;
    const outcome: FaultOutcome = { ...notBegun(fault), unplanned: true };
    this.#outcomes.push(outcome);
    this.#running.push(this.#start(outcome, this.#outcomes.length - 1));
  }

  /**
   * Cancels pending faults, undoes active faults, and waits until they are undone. This method never rejects,
   * and may be called more than once.
   */
  async end(): Promise<FaultOutcome[]> {
    this.#ending.abort();
    for (const timer of this.#timers) clearTimeout(timer);
    await Promise.all(this.#running);
    return this.#outcomes;
  }

  #nowMs(): number {
    return performance.now() - this.#startedMs;
  }

  #start(outcome: FaultOutcome, index: number): Promise<void> {
    if (rulesOf(outcome.fault.kind).changesMembers !== true) return this.#run(outcome, index);
    this.#membership = this.#membership.then(() => this.#run(outcome, index));
    return this.#membership;
  }

  async #run(outcome: FaultOutcome, index: number): Promise<void> {
    const { actions, note, onChange } = this.#options;
    const { fault } = outcome;
    if (this.#ending.signal.aborted) return;
    outcome.fromMs = this.#nowMs();
    note(`At ${(outcome.fromMs / 1000).toFixed(1)} s: ${fault.label}`);
    // The state stays `cut-short` unless the fault gets to finish.
    outcome.state = 'cut-short';
    onChange?.(this.#outcomes);
    try {
      const undo = await actions.perform(fault, index + 1);
      if (undo !== undefined) {
        const wasCut = await this.#wait(fault.durationMs);
        outcome.undoneFromMs = this.#nowMs();
        onChange?.(this.#outcomes);
        await undo();
        outcome.state = wasCut ? 'cut-short' : 'done';
      } else outcome.state = 'done';
      // If a server stays down, the fault lasts until the end of the run.
      const lasts = rulesOf(fault.kind).leaves === 'down' && fault.durationMs === null;
      outcome.toMs = lasts ? null : this.#nowMs();
    } catch (error) {
      outcome.state = this.#ending.signal.aborted ? 'cut-short' : 'failed';
      outcome.message = reasonOf(error);
      outcome.toMs = this.#nowMs();
      if (outcome.state === 'failed') note(`The fault "${fault.label}" failed: ${outcome.message}`);
    }
    onChange?.(this.#outcomes);
  }

  /**
   * Waits for the duration, or until the run ends if it is null. Resolves with true if the end of the run cut
   * the wait short.
   */
  #wait(durationMs: number | null): Promise<boolean> {
    const { signal } = this.#ending;
    if (signal.aborted) return Promise.resolve(durationMs !== null);
    return new Promise((resolve) => {
      const timer =
        durationMs === null
          ? undefined
          : setTimeout(() => {
              signal.removeEventListener('abort', onEnd);
              resolve(false);
            }, durationMs);
      const onEnd = (): void => {
        clearTimeout(timer);
        resolve(durationMs !== null);
      };
      signal.addEventListener('abort', onEnd, { once: true });
    });
  }
}

function notBegun(fault: PlannedFault): FaultOutcome {
  return {
    fault,
    state: 'not-begun',
    message: null,
    fromMs: fault.atMs,
    undoneFromMs: null,
    toMs: null,
  };
}

/** Maximum amount of a command's output that is saved. */
const outputBytesMax = 1024 * 1024;

/**
 * Runs a user's command in its own process group with a timeout, and saves its output in the results folder.
 * Resolves with the undo function, which also runs if a second Ctrl-C exits this process. Rejects if the
 * command fails.
 */
export async function performCommand(
  fault: CommandFault,
  number: number,
  folder: string,
): Promise<Undo | undefined> {
  const path = join(folder, faultOutputFile(number));
  const { command, undo, timeoutMs, durationMs } = fault;
  const undoCommand = undo === null ? undefined : undoOnce(undo, timeoutMs, path);
  try {
    await run(command, timeoutMs, path);
  } catch (error) {
    await undoCommand?.().catch(() => undefined);
    throw error;
  }
  // If there is a duration but no undo command, the command's effect is assumed to end by itself after that
  // time.
  return undoCommand ?? (durationMs === null ? undefined : async () => {});
}

/** Returns the undo function. The undo also runs synchronously if this process exits first. */
function undoOnce(undo: readonly string[], timeoutMs: number, path: string): Undo {
  const [program = '', ...words] = undo;
  const atExit = (): void => void spawnSync(program, words, { stdio: 'ignore', timeout: timeoutMs });
  process.once('exit', atExit);
  return async () => {
    process.off('exit', atExit);
    await run(undo, timeoutMs, path);
  };
}

/** Write errors are ignored, because a command's output is not worth failing the run for. */
function keepOutput(path: string, output: string | Uint8Array): void {
  try {
    appendFileSync(path, output);
  } catch (error) {
    reasonOfFailure(error);
  }
}

function run(command: readonly string[], timeoutMs: number, path: string): Promise<void> {
  const [program = '', ...words] = command;
  const shown = redactCommand(command).join(' ');
  keepOutput(path, `$ ${shown}\n`);
  return new Promise((resolve, reject) => {
    const child = spawn(program, words, { stdio: ['ignore', 'pipe', 'pipe'], detached: true });
    let left = outputBytesMax;
    let isLate = false;
    const killGroup = (): void => {
      try {
        if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
      } catch {
        // The process group has already exited.
      }
    };
    const keep = (chunk: Buffer): void => {
      if (left > 0) keepOutput(path, chunk.subarray(0, left));
      left -= chunk.length;
    };
    child.stdout.on('data', keep);
    child.stderr.on('data', keep);
    process.once('exit', killGroup);
    const timer = setTimeout(() => {
      isLate = true;
      killGroup();
    }, timeoutMs);
    const end = (problem: string | undefined): void => {
      clearTimeout(timer);
      process.off('exit', killGroup);
      // Background processes that the command started may keep its output open.
      child.stdout.destroy();
      child.stderr.destroy();
      keepOutput(path, `# ${problem ?? 'ended with exit code 0'}\n`);
      if (problem === undefined) resolve();
      else reject(new Error(`"${shown}" ${problem}`));
    };
    child.once('error', (error: NodeJS.ErrnoException) =>
      end(error.code === 'ENOENT' ? `cannot be run: there is no program "${program}"` : error.message),
    );
    child.once('exit', (code, signal) => {
      // Allow a moment for the last output to be read.
      setTimeout(() => {
        if (isLate) end(`took longer than ${timeoutMs} ms and was killed`);
        else if (code !== 0) end(`ended with ${signal ?? `exit code ${code}`}`);
        else end(undefined);
      }, 20);
    });
  });
}
