// Checks the histories of simulation and chaos tests with the checker that `rkv bench verify` uses.
import { checkRegister } from '../../bench/verify/check-register.js';
import type { RegisterOperation } from '../../bench/verify/search-order.js';

export type { RegisterOperation };

/**
 * Describes a linearizability violation, or returns undefined if there is none. A history that the checker cannot decide
 * counts as a violation, so that no test passes without evidence.
 */
export function linearizabilityViolation(history: readonly RegisterOperation[]): string | undefined {
  const found = checkRegister(history);
  if (found.verdict !== 'invalid')
    return found.verdict === 'valid' ? undefined : 'the search for an order reached its limit';
  const { kind, value = 'nothing', call, return: returned } = found.operation;
  return `no order of its operations explains the ${kind} of ${value} from ${call} to ${returned}`;
}
