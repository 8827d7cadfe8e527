// The pool of connections for `--connections per-worker`. A worker needs one at a time, and borrows the one that was returned
// last. So about as many are in use as there are workers, and their memory stays in the processor's caches.

/** Of one node: the indexes of its connections that nobody has borrowed, the one to lend next at the end. */
export type IdleConnections = number[];

export function idleConnections(count: number): IdleConnections {
  return Array.from({ length: count }, (_, index) => count - 1 - index);
}

export class ConnectionPool {
  /** By ticket: the node that it has borrowed from, and what. */
  readonly #lenders: (IdleConnections | undefined)[];
  readonly #indexes: Int32Array;

  constructor(workers: number) {
    this.#lenders = Array.from({ length: workers }, () => undefined);
    this.#indexes = new Int32Array(workers);
  }

  /** The index that `borrow` would give. */
  peek(idle: IdleConnections, ticket: number): number {
    return this.#lenders[ticket] === idle ? this.#indexes[ticket]! : idle[idle.length - 1]!;
  }

  /** The ticket keeps the connection until it borrows from another node, and must await no reply on the former one then. */
  borrow(idle: IdleConnections, ticket: number): number {
    const lender = this.#lenders[ticket];
    if (lender !== idle) {
      lender?.push(this.#indexes[ticket]!);
      this.#lenders[ticket] = idle;
      this.#indexes[ticket] = idle.pop()!;
    }
    return this.#indexes[ticket]!;
  }
}
