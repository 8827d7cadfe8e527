/**
 * A client operation from invocation to completion, with its result. If there is no reply, the result is
 * unknown: the operation may have taken effect, or may take effect later.
 */
import type { RegisterOperation } from '../../linearizable.js';

export type OperationKind = 'put' | 'get' | 'delete';

/**
 * - `ok`: the operation was acknowledged.
 * - `failed`: it definitely had no effect and never will.
 * - `unknown`: the reply says that the outcome is uncertain, or there was no reply.
 */
type OperationResult = 'waiting' | 'ok' | 'failed' | 'unknown';

/** The consistency level of a request. */
export type ConsistencyMode = 'sloppy' | 'strict' | 'atomic';

export interface Operation {
  readonly session: number;
  readonly kind: OperationKind;
  readonly key: string;
  /** The unique value written by a put. */
  readonly value: string | undefined;
  readonly mode: ConsistencyMode;
  /** The node that got the request. */
  readonly node: number;
  readonly callMs: number;
  /** The position of the call among all events of the run. See `Observation.tick`. */
  readonly calledAt: number;
  returnMs: number;
  returnedAt: number;
  result: OperationResult;
  /** The value that a successful get returned, or undefined if the key was missing. */
  read: string | undefined;
  /** The raw reply, or the reason why there was none. */
  reply: string;
}

/** The result fields of an operation that has no reply yet. */
export const unanswered = {
  returnMs: 0,
  returnedAt: Number.POSITIVE_INFINITY,
  result: 'waiting',
  read: undefined,
  reply: '',
} as const satisfies Partial<Operation>;

export function describeOperation(operation: Operation): string {
  const { session, kind, key, value, mode, node, callMs, returnMs, reply } = operation;
  const words = [kind, key, ...(value === undefined ? [] : [value])].join(' ');
  const outcome = operation.result === 'waiting' ? 'no answer yet' : `"${reply}" at ${seconds(returnMs)}`;
  return `session ${session} at ${seconds(callMs)}: ${mode} ${words} via node${node + 1}, ${outcome}`;
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`;
}

/** Classifies a reply. `text` is undefined for a null reply. */
export function resultOfReply(kind: OperationKind, text: string | undefined): OperationResult {
  if (text === undefined) return kind === 'get' ? 'ok' : 'unknown';
  if (!text.startsWith('-')) return 'ok';
  return text.startsWith('-UNCERTAIN') ? 'unknown' : 'failed';
}

/**
 * Converts an operation for the linearizability checker. Failed operations are dropped: a failed read carries
 * no information, and a failed write must never be seen.
 */
export function registerOperation(operation: Operation): RegisterOperation | undefined {
  const { kind, result, value, read, calledAt, returnedAt } = operation;
  if (result === 'failed' || (kind === 'get' && result !== 'ok')) return undefined;
  return {
    kind: kind === 'get' ? 'read' : 'write',
    value: kind === 'get' ? read : value,
    call: calledAt,
    return: result === 'ok' ? returnedAt : Number.POSITIVE_INFINITY,
  };
}
