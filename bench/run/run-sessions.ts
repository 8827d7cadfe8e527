// Follows a driver's sessions through all loads of a run: the preload, the measured load and the final reads.
import type { DriverMistakes } from '../judge/judge-driver.js';
import type { LoadHost } from '../load/load-threads.js';
import { observedHost } from '../load/observed-host.js';
import { needsOneInstance } from './one-instance.js';
import type { RunVerification } from './run-verification.js';
import { type TrialContext, trySessions } from './session-trial.js';

export class RunSessions {
  /** The errors that the driver left unhandled in unmeasured loads. Their other mistakes are in no result. */
  readonly crashes: { driverMistakes: DriverMistakes }[] = [];
  #stayOpen = false;

  /** Returns the host to use for this run's loads. */
  on(host: LoadHost): LoadHost {
    return observedHost(host, {
      adjust: (plan) => (this.#stayOpen ? { ...plan, keepsSessions: true } : plan),
      onMessage: (message, { isMeasured }) => {
        const unhandled = message.kind === 'finished' && message.driverMistakes?.unhandled;
        if (unhandled && !isMeasured) this.crashes.push({ driverMistakes: { unhandled } });
      },
    });
  }

  /** Decides when the sessions close. This may write a record, so call it after the writes are announced. */
  async decideOrder(
    context: TrialContext & { note(line: string): void },
    verification: RunVerification | undefined,
  ): Promise<void> {
    if (context.signal.aborted || context.plan.agents !== undefined || !needsOneInstance(context)) return;
    const { forgetsAtClose = false, sharesAtClose } = await trySessions(context);
    this.#stayOpen = forgetsAtClose;
    if (forgetsAtClose)
      context.note('The driver lost a record when it was closed, so its sessions stay open.');
    if (sharesAtClose)
      verification?.omitWriteOnce("the driver's sessions share their data only when they close");
  }
}
