// Decides whether a closed loop reads the replies of all its connections before it sends the next requests. That pays while
// replies wait for the load thread: the store is then woken once per batch instead of once per request. While the load
// thread waits for the store, replies come one by one, and a batch only costs a callback.

/** With no more operations in flight than this, the store may run out of work during a batch. */
const fewInFlight = 8;
/** Batching pauses when the mean size of this many batches is below `meanSizeMin`. */
const judgedBatches = 64;
const meanSizeMin = 1.5;
/** The length of that pause, in reads. */
const unbatchedReads = 512;

export class ReplyBatching {
  #batches = 0;
  #operations = 0;
  #readsLeft = 0;

  /** Call it after a read. True: the next requests wait for the other connections. */
  waits(inFlight: number): boolean {
    if (this.#readsLeft === 0) return inFlight > fewInFlight;
    this.#readsLeft--;
    return false;
  }

  /** A batch that has waited is sent; `operations` have ended since it began. */
  sent(operations: number): void {
    this.#operations += operations;
    if (++this.#batches < judgedBatches) return;
    this.#readsLeft = this.#operations < meanSizeMin * judgedBatches ? unbatchedReads : 0;
    this.#batches = 0;
    this.#operations = 0;
  }
}
