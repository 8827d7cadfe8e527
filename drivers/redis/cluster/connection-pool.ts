// The connection pool for `--connections per-worker`. A worker needs one connection at a time, and borrows
// the most recently returned one. This keeps the number of connections in active use close to the number of
// workers, so that their state stays in the CPU cache.

/** A stack with the indexes of one node's idle connections. */
export type IdleConnections = number[];

export function idleConnections(count: number): IdleConnections {
  return Array.from({ length: count }, (_, index) => count - 1 - index);
}

export class ConnectionPool {
  /**
   * For each worker, the stack of the node that its connection was borrowed from. `#indexes` holds the index
   * of that connection.
   */
  readonly #lenders: (IdleConnections | undefined)[];
  readonly #indexes: Int32Array;

  constructor(workers: number) {
    this.#lenders = Array.from({ length: workers }, () => undefined);
    this.#indexes = new Int32Array(workers);
  }

  /** Returns the index that `borrow` would return. */
  peek(idle: IdleConnections, ticket: number): number {
    return this.#lenders[ticket] === idle ? this.#indexes[ticket]! : idle[idle.length - 1]!;
  }

  /**
   * Returns the index of a connection for worker `ticket`. The worker keeps the connection until it borrows
   * from another node, and must have no request in flight at that point.
   */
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
