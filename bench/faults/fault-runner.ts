// Performs the faults of a plan at their times, and undoes them after their duration, at the end of the run, or when the run
// is interrupted. Faults may overlap, but changes of the members wait for one another. A fault that fails is reported, and
// the run goes on. The commands of users run here, too; faults on the bundled cluster are in bench/run/bundled-cluster.ts.
import { spawn, spawnSync } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { commandWithoutSecrets, reasonOfFailure } from '../output/index.js';
import { type CommandFault, faultOutputFile, type PlannedFault, rulesOf } from './planned-fault.js';

/** Undoes a fault. */
export type Undo = () => Promise<void>;

interface FaultActions {
  /** Resolves when the fault is done, with what undoes it. Rejects with an Error that says why it cannot be done. */
  perform(fault: PlannedFault, number: number): Promise<Undo | undefined>;
}

/**
 * - done: the fault took place as planned.
 * - cut-short: the run ended during the fault, which was undone then.
 * - failed: it could not be performed, or not be undone; `message` has the reason.
 * - not-begun: the run ended before its time.
 */
type FaultState = 'done' | 'cut-short' | 'failed' | 'not-begun';

export interface FaultOutcome {
  fault: PlannedFault;
  state: FaultState;
  message: string | null;
  /** Milliseconds since the start of the run; `toMs` is null if the fault lasted to its end. */
  fromMs: number;
  /** When it began to be undone: a killed server is started again, and is ready at `toMs`. Null if it was not undone. */
  undoneFromMs: number | null;
  toMs: number | null;
  /** Set for a fault that was injected from the live page. */
  unplanned?: true;
}

interface FaultRunnerOptions {
  faults: readonly PlannedFault[];
  actions: FaultActions;
  note(line: string): void;
  /** A fault has begun, begins to be undone, or is over. */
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

  /** As they stand. */
  get outcomes(): readonly FaultOutcome[] {
    return this.#outcomes;
  }

  /** The run begins at this reading of `performance.now()`. */
  begin(startedMs: number): void {
    this.#startedMs = startedMs;
    this.#outcomes.forEach((outcome, index) => {
      const waitMs = Math.max(0, outcome.fault.atMs - this.#nowMs());
      this.#timers.push(setTimeout(() => this.#running.push(this.#start(outcome, index)), waitMs));
    });
  }

  /** Begins a fault that was not planned, now. Does nothing when the run is over. */
  add(fault: PlannedFault): void {
    if (this.#ending.signal.aborted) return;
    const outcome: FaultOutcome = { ...notBegun(fault), unplanned: true };
    this.#outcomes.push(outcome);
    this.#running.push(this.#start(outcome, this.#outcomes.length - 1));
  }

  /** Begins no more faults, undoes those in progress, and waits for that. Never rejects; may be called again. */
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
    // As long as it is not over.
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
      // A server that stays down is a fault until the end.
      const lasts = rulesOf(fault.kind).leaves === 'down' && fault.durationMs === null;
      outcome.toMs = lasts ? null : this.#nowMs();
    } catch (error) {
      outcome.state = this.#ending.signal.aborted ? 'cut-short' : 'failed';
      outcome.message = error instanceof Error ? error.message : String(error);
      outcome.toMs = this.#nowMs();
      if (outcome.state === 'failed') note(`The fault "${fault.label}" failed: ${outcome.message}`);
    }
    onChange?.(this.#outcomes);
  }

  /** For the duration (null: until the end), or until the run ends: then true. */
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

/** Limit of the output that is kept of a command. */
const outputBytesMax = 1024 * 1024;

/**
 * Runs a user's command in a process group of its own, with a time limit, and keeps its output in the results folder.
 * Resolves with what undoes it; the undo also runs when a second Ctrl-C ends this process. Rejects with an Error if the
 * command cannot be run or fails.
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
  // Without an undo, the duration is that of the effect, which ends by itself.
  return undoCommand ?? (durationMs === null ? undefined : async () => {});
}

/** Runs the undo also when this process exits suddenly, and cannot wait for promises. */
function undoOnce(undo: readonly string[], timeoutMs: number, path: string): Undo {
  const [program = '', ...words] = undo;
  const atExit = (): void => void spawnSync(program, words, { stdio: 'ignore', timeout: timeoutMs });
  process.once('exit', atExit);
  return async () => {
    process.off('exit', atExit);
    await run(undo, timeoutMs, path);
  };
}

/** A full disk must not end the run because of a command's output. */
function keepOutput(path: string, output: string | Uint8Array): void {
  try {
    appendFileSync(path, output);
  } catch (error) {
    reasonOfFailure(error);
  }
}

function run(command: readonly string[], timeoutMs: number, path: string): Promise<void> {
  const [program = '', ...words] = command;
  const shown = commandWithoutSecrets(command).join(' ');
  keepOutput(path, `$ ${shown}\n`);
  return new Promise((resolve, reject) => {
    const child = spawn(program, words, { stdio: ['ignore', 'pipe', 'pipe'], detached: true });
    let left = outputBytesMax;
    let isLate = false;
    const killGroup = (): void => {
      try {
        if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
      } catch {
        // The group has ended by itself.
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
      // Processes that it has left running may hold its output open.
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
      // Its last output is read in the next turns of the event loop.
      setTimeout(() => {
        if (isLate) end(`took longer than ${timeoutMs} ms and was killed`);
        else if (code !== 0) end(`ended with ${signal ?? `exit code ${code}`}`);
        else end(undefined);
      }, 20);
    });
  });
}
