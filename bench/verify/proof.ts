// Builds the proof of a violation for reports: the few operations that demonstrate the violation, and a
// sentence that describes it.
import type { Proof } from '../../results/schema.js';
import {
  type HistoryOperation,
  isNothing,
  type KeyOperations,
  kindDelete,
  kindRead,
  valueName,
} from './history.js';

/** A proof without the kind and the key of its violation. */
export type ProofBody = Pick<Proof, 'sentence' | 'operations'>;

/**
 * If no small set of operations proves a violation, the proof shows this many operations that precede the
 * violation.
 */
const contextMax = 7;

/**
 * Builds proofs for the key that is loaded in `operations`. Methods take operations as indices into that
 * list, where -1 means none.
 */
export class Prover {
  readonly #operations: KeyOperations;
  readonly #auditor: number;

  constructor(operations: KeyOperations, auditor: number) {
    this.#operations = operations;
    this.#auditor = auditor;
  }

  /** Shows a read that started after `newer` had returned, and still returned an older value. */
  outdated(read: number, newer: number, others: readonly number[]): ProofBody {
    const { callUs, returnUs } = this.#operations;
    const gapUs = callUs[read]! - returnUs[newer]!;
    const when = gapUs < 0 ? 'although' : `${durationText(gapUs)} after`;
    return this.#proof(read, `${when} ${this.#completion(newer, read)}`, [newer, ...others]);
  }

  /**
   * Shows a read of a value that nobody had written, along with the write if it came later. `initialRead` is
   * the read that showed what the key held before the run.
   */
  phantom(read: number, write: number, initialRead: number): ProofBody {
    const { callUs, returnUs } = this.#operations;
    if (write < 0) return this.#proof(read, 'but nobody wrote that value', [initialRead]);
    const gap = durationText(callUs[write]! - returnUs[read]!);
    return this.#proof(read, `${gap} before it was written`, [write]);
  }

  /** Shows a read that no valid order explains, together with the operations that preceded it. */
  unexplained(at: number, reason: string): ProofBody {
    const before = Array.from({ length: contextMax }, (_, i) => at - 1 - i);
    return this.#proof(at, reason, before);
  }

  #proof(at: number, reason: string, others: readonly number[]): ProofBody {
    const indices = [...new Set([at, ...others])].filter((index) => index >= 0).sort((a, b) => a - b);
    const { client, f, value, callSeconds } = this.#shown(at);
    const object = f === 'delete' ? 'the key' : (value ?? 'nothing');
    return {
      sentence: `${subjectOf(client, f)} ${object} at ${callSeconds.toFixed(2)} s, ${reason}`,
      operations: indices.map((index) => ({ ...this.#shown(index), isViolation: index === at })),
    };
  }

  #completion(at: number, read: number): string {
    const { client, f, value } = this.#shown(at);
    const isOwn = client === this.#shown(read).client;
    if (f === 'read') return `${isOwn ? 'it' : client} had read ${value ?? 'nothing'}`;
    if (f === 'delete') return `${isOwn ? 'its own' : 'a'} delete was acknowledged`;
    return `${isOwn ? 'its own write of ' : ''}${value} was acknowledged`;
  }

  #shown(at: number): Omit<Proof['operations'][number], 'isViolation'> {
    const { kind, worker, value, callUs, returnUs } = this.#operations;
    return {
      client: clientName(worker[at]!, kind[at]!, this.#auditor),
      f: kind[at] === kindRead ? 'read' : kind[at] === kindDelete ? 'delete' : 'write',
      value: isNothing(value[at]!) ? null : valueName(value[at]!),
      callSeconds: Math.round(callUs[at]!) / 1e6,
      returnSeconds: returnUs[at] === Infinity ? null : Math.round(returnUs[at]!) / 1e6,
    };
  }
}

/**
 * Builds the proof for a corrupt value, which needs no operation other than the read. `what` describes the
 * corruption.
 */
export function corruptReadProof(
  { worker, callUs, returnUs }: HistoryOperation,
  what: string,
  auditor: number,
): ProofBody {
  const client = clientName(worker, kindRead, auditor);
  const times = { callSeconds: Math.round(callUs) / 1e6, returnSeconds: Math.round(returnUs) / 1e6 };
  return {
    sentence: `${subjectOf(client, 'read')} ${what} at ${times.callSeconds.toFixed(2)} s`,
    operations: [{ client, f: 'read', value: 'corrupt', ...times, isViolation: true }],
  };
}

function subjectOf(client: string, f: 'read' | 'write' | 'delete'): string {
  if (client === finalRead) return 'the final read returned';
  return `${client} ${{ read: 'read', write: 'wrote', delete: 'deleted' }[f]}`;
}

const finalRead = 'final read';

export function clientName(worker: number, kind: number, auditor: number): string {
  if (worker !== auditor) return `client ${worker}`;
  return kind === kindRead ? finalRead : 'preload';
}

function durationText(us: number): string {
  if (us >= 999_500) return `${(us / 1e6).toFixed(1)} s`;
  return us >= 1000 ? `${Number((us / 1000).toPrecision(3))} ms` : `${Math.round(us)} µs`;
}
