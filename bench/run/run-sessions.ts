// Follows a driver's sessions through all loads of a run: the preload, the measured load and the final reads. The sessions
// of one load close before those of the next open, unless that would cost an in-process store its records.
import type { DriverMistakes } from '../judge/judge-driver.js';
import type { KeptThreads } from '../load/kept-threads.js';
import type { LoadHost } from '../load/load-threads.js';
import { observedHost } from '../load/observed-host.js';
import { needsOneInstance } from './one-instance.js';
import type { RunVerification } from './run-verification.js';
import { type TrialContext, trySessions } from './session-trial.js';

/** The threads that hold one instance of the driver's module for the whole run. Those of slices cannot be released. */
export type InstanceThreads = Pick<KeptThreads, 'close'> & Partial<Pick<KeptThreads, 'release'>>;

export class RunSessions {
  /** The errors that the driver left unhandled in unmeasured loads. Their other mistakes are in no result. */
  readonly crashes: { driverMistakes: DriverMistakes }[] = [];
  readonly #threads: InstanceThreads | undefined;
  /** Closing could spoil the instance, so the sessions stay open until a trial has shown otherwise. */
  #stayOpen = true;
  #isUsed = false;

  constructor(threads: InstanceThreads | undefined) {
    this.#threads = threads;
  }

  /** Returns the host to use for this run's loads. */
  on(host: LoadHost): LoadHost {
    return observedHost(host, {
      adjust: (plan) => (this.#threads === undefined ? plan : { keepsSessions: this.#stayOpen, ...plan }),
      onMessage: (message, { isMeasured, needsClose }) => {
        this.#isUsed = true;
        const unhandled = message.kind === 'finished' && message.driverMistakes?.unhandled;
        // A trial may use a database that the driver has closed.
        if (unhandled && !isMeasured && !needsClose) this.crashes.push({ driverMistakes: { unhandled } });
      },
    });
  }

  /** Decides when the sessions close. This may write a record, so call it after the writes are announced. */
  async decideOrder(
    context: Omit<TrialContext, 'restart'> & { note(line: string): void },
    verification: RunVerification | undefined,
  ): Promise<void> {
    const threads = this.#threads;
    if (threads === undefined || context.signal.aborted || !needsOneInstance(context)) return;
    if (this.#isUsed) await threads.close();
    const { survivesIn, isShared } = await trySessions({ ...context, restart: () => threads.close() });
    // Write-once keys need the load's own instance, so it is kept for them if its sessions share their data.
    if (survivesIn === 'new instance' && isShared !== true && threads.release !== undefined)
      threads.release();
    else if (survivesIn === 'same instance') this.#stayOpen = false;
    else if (survivesIn !== undefined)
      context.note("The driver's records cannot be read after it is closed, so its sessions stay open.");
    if (isShared === false && survivesIn !== 'nothing')
      verification?.omitWriteOnce("the driver's sessions share their data only when they close");
  }
}
