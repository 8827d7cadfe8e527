// Searches for a linearization of one register's history (Wing and Gong, 1993, with Lowe's memoization,
// 2017). The problem is NP-complete, so the number of search steps is limited.
//
// An operation's deadline is its return time. An operation is "open" if it may be placed next in the order,
// and "unknown" if its outcome is unknown. Four rules prune the search without losing any solution:
//
// 1. A read of the register's current value goes next, since it cannot affect any other operation.
// 2. Among open operations with the same effect, only the one with the earliest deadline is tried.
// 3. An unknown operation is placed only directly before an operation that needs its value.
// 4. A state is skipped if it was reached before using a subset of the same unknown operations.

/** A read, write or compare-and-set. Values are compared with `===`, and the register starts as `undefined`. */
export interface RegisterOperation<Value = string | undefined> {
  readonly kind: 'read' | 'write' | 'cas';
  /** The value that was read or written. */
  readonly value: Value;
  /** The value that a `cas` replaced. Leave out a `cas` that failed. */
  readonly expected?: Value;
  /** When the operation started and ended, on one clock. Equal times count as concurrent. */
  readonly call: number;
  /** Infinity for an operation with an unknown outcome, which may take effect at any later time or never. */
  readonly return: number;
}

export type Linearizability<Value = string | undefined> =
  | { readonly verdict: 'valid' | 'unknown' }
  /** No order includes `operation` along with all operations that returned before it. */
  | { readonly verdict: 'invalid'; readonly operation: RegisterOperation<Value> };

/**
 * The default step limit. A step is roughly one operation examined or 8 bytes stored, so a search that
 * reaches the limit takes seconds and a few hundred MB.
 */
export const searchStepsMax = 50_000_000;
const stepsPerState = 30;

/** The `from` value of a write, which can take effect whatever the register holds. */
const anyValue = -1;

/**
 * How an operation changes the register. Values are numbered, and 0 is the initial value. For a read, `from`
 * equals `to`.
 */
interface Effect {
  readonly from: number;
  readonly to: number;
}

interface Completed<Value> extends Effect {
  readonly index: number;
  readonly operation: RegisterOperation<Value>;
}

/** Operations with an unknown outcome and the same effect. They have no deadline, so they are used in call order. */
interface UnknownGroup extends Effect {
  readonly index: number;
  readonly calls: number[];
}

interface State<Value> {
  readonly value: number;
  /** The operations that may go next, ordered by deadline. */
  readonly open: readonly Completed<Value>[];
  /** The number of completed operations that are placed or open. */
  readonly called: number;
  /** How many operations of each unknown group are placed. */
  readonly used: Int32Array;
}

type Move<Value> = Completed<Value> | UnknownGroup;

/** Decides whether a history is linearizable, or returns `unknown` after `stepsMax` steps. */
export function searchOrder<Value>(
  history: readonly RegisterOperation<Value>[],
  stepsMax = searchStepsMax,
): Linearizability<Value> {
  return new Search(history).run(stepsMax);
}

class Search<Value> {
  /** In call order. */
  readonly #completed: Completed<Value>[] = [];
  readonly #groups = new Map<string, UnknownGroup>();
  readonly #unknownWritesTo = new Map<number, UnknownGroup>();
  readonly #unknownSwapsFrom = new Map<number, UnknownGroup[]>();
  readonly #visited = new Map<string, Int32Array[]>();
  #steps = 0;

  constructor(history: readonly RegisterOperation<Value>[]) {
    const numbers = new Map<Value | undefined, number>([[undefined, 0]]);
    const numberOf = (value: Value | undefined): number =>
      numbers.get(value) ?? numbers.set(value, numbers.size).size - 1;
    for (const operation of history.toSorted((a, b) => a.call - b.call)) {
      const { kind, value, expected } = operation;
      const to = numberOf(value);
      const from = kind === 'write' ? anyValue : kind === 'cas' ? numberOf(expected) : to;
      if (operation.return < Infinity)
        this.#completed.push({ from, to, index: this.#completed.length, operation });
      else if (from !== to) this.#groupOf({ from, to }).calls.push(operation.call);
    }
  }

  #groupOf({ from, to }: Effect): UnknownGroup {
    const known = this.#groups.get(`${from} ${to}`);
    if (known !== undefined) return known;
    const group: UnknownGroup = { from, to, index: this.#groups.size, calls: [] };
    this.#groups.set(`${from} ${to}`, group);
    if (from === anyValue) this.#unknownWritesTo.set(to, group);
    else if (this.#unknownSwapsFrom.has(from)) this.#unknownSwapsFrom.get(from)!.push(group);
    else this.#unknownSwapsFrom.set(from, [group]);
    return group;
  }

  /** Searches depth first. It is iterative, because recursion would overflow the stack on a long history. */
  run(stepsMax: number): Linearizability<Value> {
    const first = this.#settled({ value: 0, open: [], called: 0, used: new Int32Array(this.#groups.size) });
    if (first.open.length === 0) return { verdict: 'valid' };
    let furthest = first.open[0]!.operation;
    const stack = [{ state: first, moves: this.#movesFrom(first, true) }];
    for (let top = stack.at(-1); top !== undefined; top = stack.at(-1)) {
      if (this.#steps > stepsMax) return { verdict: 'unknown' };
      const move = top.moves.pop();
      if (top.moves.length === 0) stack.pop();
      if (move === undefined) continue;
      const state = this.#after(top.state, move);
      const due = state.open[0]?.operation;
      if (due === undefined) return { verdict: 'valid' };
      if (due.return > furthest.return) furthest = due;
      const hasAdvanced = placedIn(state) > placedIn(top.state);
      if (this.#isNew(state)) stack.push({ state, moves: this.#movesFrom(state, hasAdvanced) });
    }
    return { verdict: 'invalid', operation: furthest };
  }

  /**
   * Lists the possible next operations, with the most promising one last. `mayWrite` is false directly after
   * an unknown operation whose value nothing has observed yet, so that no write replaces that value.
   */
  #movesFrom({ value, open, used }: State<Value>, mayWrite: boolean): Move<Value>[] {
    const moves: Move<Value>[] = [];
    const written = new Set<number>();
    const swapped = new Set<number>();
    const unknown = new Set(this.#unknownSwapsFrom.get(value));
    const need = (needed: number): void => {
      const group = this.#unknownWritesTo.get(needed);
      if (mayWrite && needed !== value && group !== undefined) unknown.add(group);
    };
    for (const one of open) {
      const tried = one.from === value ? swapped : one.from === anyValue && mayWrite ? written : undefined;
      if (tried === undefined) need(one.from);
      else if (!tried.has(one.to)) moves.push(one);
      tried?.add(one.to);
    }
    for (const needed of this.#unknownSwapsFrom.keys()) need(needed);
    this.#steps += unknown.size + this.#unknownSwapsFrom.size;
    const deadline = open[0]!.operation.return;
    for (const group of unknown)
      if ((group.calls[used[group.index]!] ?? Infinity) <= deadline) moves.push(group);
    return moves.reverse();
  }

  #after({ open, called, used }: State<Value>, move: Move<Value>): State<Value> {
    if ('operation' in move)
      return this.#settled({ value: move.to, open: open.filter((one) => one !== move), called, used });
    const more = used.slice();
    more[move.index]!++;
    this.#steps += stepsPerState + more.length / 2;
    return this.#settled({ value: move.to, open, called, used: more });
  }

  /**
   * Places the reads of the current value, and adds to `open` every operation that was called no later than
   * the earliest deadline.
   */
  #settled({ value, open: before, called, used }: State<Value>): State<Value> {
    const isPending = ({ from, to }: Effect): boolean => from !== value || to !== value;
    const open = before.filter(isPending);
    for (; called < this.#completed.length; called++) {
      const next = this.#completed[called]!;
      if (next.operation.call > (open[0]?.operation.return ?? Infinity)) break;
      this.#steps++;
      if (!isPending(next)) continue;
      let at = open.length;
      for (; at > 0 && open[at - 1]!.operation.return > next.operation.return; at--) open[at] = open[at - 1]!;
      this.#steps += (open.length - at) / 8;
      open[at] = next;
    }
    this.#steps += stepsPerState + 2 * open.length;
    return { value, open, called, used };
  }

  #isNew({ value, open, called, used }: State<Value>): boolean {
    const key = [value, called, ...open.map(({ index }) => called - index)].join();
    const earlier = this.#visited.get(key) ?? [];
    this.#steps += earlier.length * (1 + used.length / 8);
    if (earlier.some((other) => isSubset(other, used))) return false;
    this.#visited.set(key, [...earlier.filter((other) => !isSubset(used, other)), used]);
    return true;
  }
}

function placedIn<Value>({ called, open }: State<Value>): number {
  return called - open.length;
}

function isSubset(some: Int32Array, all: Int32Array): boolean {
  for (let i = 0; i < some.length; i++) if (some[i]! > all[i]!) return false;
  return true;
}
