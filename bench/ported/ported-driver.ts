// Adapter for drivers that are ported from basho_bench or rcl_bench line by line: they keep their three functions, and
// tuples become lists. `{ok, State}` is `['ok', state]`, `{{ok, Units}, State}` is `[['ok', units], state]`.

import type { DrawKey, DrawValue, Driver, Outcome, WorkerOptions } from '../driver.js';
import { type PortedSettings, withPortedSettings } from './ported-settings.js';

type OrPromise<T> = T | Promise<T>;

/** Returned or thrown by `run`. The number behind `ok` is a latency that the driver has measured, in microseconds. */
export type PortedResult<State> =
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
  /** Gets `normal` at the end, or the error that `run` has thrown; `new` then starts the worker again. */
  terminate?(reason: unknown, state: State): OrPromise<unknown>;
}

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
            // A thrown list counts like a returned one.
            if (!Array.isArray(thrown)) {
              hasCrashed = true;
              await terminate?.(thrown, state);
              throw thrown;
            }
            returned = thrown;
          }
          const outcome = outcomeOf(returned);
          // The loop counts anything else as a bug of the driver.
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
      // basho_bench counted nothing when the state was forgotten, as some of its own drivers did.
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
