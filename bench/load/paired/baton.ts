// Passes the turn between load threads without the main thread. A thread that waits for its turn is blocked, so its
// timers and its garbage collection run in its own slices, and are never charged to another side.

/** Holds the number of slices that have ended, counting one for each thread. */
export type Baton = Int32Array;

export function newBaton(): Baton {
  return new Int32Array(new SharedArrayBuffer(4));
}

/** Blocks until `count` slices have ended. */
export function awaitBaton(baton: Baton, count: number): void {
  for (let ended = Atomics.load(baton, 0); ended < count; ended = Atomics.load(baton, 0))
    Atomics.wait(baton, 0, ended);
}

export function passBaton(baton: Baton): void {
  Atomics.add(baton, 0, 1);
  Atomics.notify(baton, 0);
}

/** Lets every thread go on, because one of them may never pass the baton. */
export function dropBaton(baton: Baton): void {
  Atomics.store(baton, 0, 2 ** 30);
  Atomics.notify(baton, 0);
}
