// Adapts drivers ported line by line from basho_bench or rcl_bench. A ported driver keeps the original
// function names, and Erlang tuples become arrays: `{ok, State}` is `['ok', state]`, and `{{ok, Units},
// State}` is `[['ok', units], state]`.

import type { DrawKey, DrawValue, Driver, Outcome, WorkerOptions } from '../../bench/config/driver.js';
import { type PortedSettings, withPortedSettings } from './ported-settings.js';

type OrPromise<T> = T | Promise<T>;

/**
 * What `run` returns or throws. In `['ok', number, state]`, the number is a latency in microseconds that the
 * driver measured. An `Outcome` leaves the state as it is.
 */
export type PortedResult<State> =
  | Outcome
  | readonly ['ok' | 'silent' | readonly ['ok' | 'silent', number], State]
  | readonly ['ok', number, State]
  | readonly ['error', unknown, State]
  | readonly ['stop' | 'abort', unknown];

export interface PortedDriver<State>
  extends Omit<Driver, 'open' | 'openTicketed' | 'operations'>,
    PortedSettings {
  new: (workerId: number, options: WorkerOptions) => OrPromise<readonly ['ok', State]>;
  run(
    operation: string,
    keyGenerator: DrawKey,
    valueGenerator: DrawValue,
    state: State,
  ): OrPromise<PortedResult<State>>;
  /**
   * Called with `normal` at the end of the run, or with the error that `run` threw. After an error, `new`
   * restarts the worker.
   */
  terminate?(reason: unknown, state: State): OrPromise<unknown>;
}

/**
 * Turns a driver in the style of rcl_bench into an rkv driver. Its settings functions become the driver's defaults.
 *
 * @example
 * export default portedDriver({
 *   name: 'noop',
 *   new: (id) => ['ok', { id }],
 *   run: (operation, keygen, valuegen, state) => ['ok', state],
 *   concurrent_workers: () => ['ok', 2],
 * });
 */
export function portedDriver<State>(ported: PortedDriver<State>): Driver {
  const { new: start, run, terminate, ...rest } = ported;
  return {
    ...withPortedSettings(rest),
    async open(workerId, options) {
      const begin = async (): Promise<State> => {
        const started: readonly unknown[] = await start(workerId, options);
        if (started?.[0] === 'ok' && started.length === 2) return started[1] as State;
        throw new Error(`new(${workerId}) returned ${JSON.stringify(started)}, not ["ok", state]`);
      };
      let state: State = await begin();
      let hasCrashed = false;
      return {
        async run(operation, drawKey, drawValue) {
          if (hasCrashed) state = await begin();
          hasCrashed = false;
          let returned: unknown;
          try {
            returned = await run(operation, drawKey, drawValue, state);
          } catch (thrown) {
            // As in Erlang, a thrown result is treated like a returned one.
            if (!Array.isArray(thrown)) {
              hasCrashed = true;
              await terminate?.(thrown, state);
              throw thrown;
            }
            returned = thrown;
          }
          const outcome = outcomeOf(returned);
          // Pass an unrecognized result on unchanged, so that the load loop reports it as a driver bug.
          if (outcome === undefined) return returned as Outcome;
          const list = returned as readonly unknown[];
          if (hasState(list)) state = list.at(-1) as State;
          return outcome;
        },
        close: async () => {
          if (!hasCrashed) await terminate?.('normal', state);
        },
      };
    },
  };
}

function hasState([tag, ...rest]: readonly unknown[]): boolean {
  return tag === 'error' ? rest.length === 2 : tag !== 'stop' && tag !== 'abort';
}

function outcomeOf(returned: unknown): Outcome | undefined {
  if (!Array.isArray(returned)) return undefined;
  const [tag, first] = returned as unknown[];
  const { length } = returned;
  if (Array.isArray(tag) && length === 2) {
    if (tag[0] === 'silent') return { kind: 'silent' };
    return tag[0] === 'ok' ? { kind: 'ok', units: tag[1] as number } : undefined;
  }
  switch (tag) {
    case 'ok':
      if (length === 3) return { kind: 'ok', elapsedUs: first as number };
      return length === 2 ? { kind: 'ok' } : undefined;
    case 'silent':
      return length === 2 ? { kind: 'silent' } : undefined;
    case 'error':
      // The state may be missing here, because some of basho_bench's own drivers omit it.
      return { kind: 'failed', code: textOf(first), message: textOf(first) };
    case 'stop':
      return { kind: 'stop' };
    case 'abort':
      return { kind: 'abort', reason: textOf(first) };
    default:
      return undefined;
  }
}

function textOf(reason: unknown): string {
  return typeof reason === 'string' && reason !== '' ? reason : (JSON.stringify(reason) ?? 'error');
}
