// Decides whether the operations of one key are linearizable when reads that found nothing do not say which delete they
// saw. Every put writes a unique value, so a put and its reads form a block that no other operation can interrupt. That
// makes a greedy order sufficient, and no search is needed:
//
// 1. A read that found nothing goes first whenever the key is empty.
// 2. Otherwise a write has to follow, so a block that can go next does: it cannot affect what comes after that write.
// 3. Otherwise the delete with the earliest deadline goes next. A delete with an unknown outcome has no deadline, so it is
//    the last resort.
import { isEarlierValue, isNothing, type KeyOperations, kindDelete, kindPut } from './history.js';

/** A block, a delete, or a read that found nothing. */
interface Item {
  readonly kind: 'block' | 'delete' | 'miss';
  /** The latest call of its operations. In a block this can be later than `returnUs`. */
  callUs: number;
  /** The index of the operation with that call. */
  lastAt: number;
  /** The earliest return of its operations: its deadline. */
  returnUs: number;
  isPlaced: boolean;
  /** Neighbors among the unplaced items, ordered by deadline. */
  previous: Item | undefined;
  next: Item | undefined;
}

/**
 * Returns the index of the operation at which no order can continue, or undefined if the history is linearizable. It must
 * have no phantoms: each read value was written no later than the read, or is the initial value.
 */
export function firstUnplaceable(operations: KeyOperations): number | undefined {
  const { items, initial, unknownDeletesUs } = itemsOf(operations);
  const unplaced = new UnplacedItems(items);
  if (initial !== undefined && initial.callUs > unplaced.deadlineUs) return initial.lastAt;
  const byCall = items.toSorted((a, b) => a.callUs - b.callUs);
  const ready: Record<Item['kind'], Item[]> = { block: [], delete: [], miss: [] };
  let called = 0;
  let unknownUsed = 0;
  let isEmpty = initial === undefined;
  for (let first = unplaced.first; first !== undefined; first = unplaced.first) {
    for (; called < byCall.length && byCall[called]!.callUs <= first.returnUs; called++) {
      const item = byCall[called]!;
      if (!item.isPlaced) ready[item.kind].push(item);
    }
    // A block that spans its own deadline can still go next if it ends before every other deadline.
    const firstFits = first.kind === 'block' && first.callUs <= (first.next?.returnUs ?? Infinity);
    const item: Item | undefined =
      (isEmpty ? ready.miss.pop() : undefined) ??
      ready.block.pop() ??
      (firstFits ? first : takeMostUrgent(ready.delete));
    if (item !== undefined) unplaced.remove(item);
    else if (ready.miss.length > 0 && (unknownDeletesUs[unknownUsed] ?? Infinity) <= first.returnUs)
      unknownUsed++;
    else return first.lastAt;
    isEmpty = item?.kind !== 'block';
  }
  return undefined;
}

function itemsOf({ count, kind, value, callUs, returnUs }: KeyOperations) {
  const items: Item[] = [];
  const blocks = new Map<number, Item>();
  const unknownDeletesUs: number[] = [];
  let initial: Item | undefined;
  const itemAt = (at: number, itemKind: Item['kind']): Item => ({
    kind: itemKind,
    callUs: callUs[at]!,
    lastAt: at,
    returnUs: returnUs[at]!,
    isPlaced: false,
    previous: undefined,
    next: undefined,
  });
  for (let at = 0; at < count; at++) {
    const id = value[at]!;
    if (kind[at] === kindDelete && returnUs[at] === Infinity) unknownDeletesUs.push(callUs[at]!);
    else if (kind[at] === kindDelete) items.push(itemAt(at, 'delete'));
    else if (kind[at] !== kindPut && isNothing(id)) items.push(itemAt(at, 'miss'));
    else {
      const block = blocks.get(id) ?? itemAt(at, 'block');
      block.callUs = callUs[at]!;
      block.lastAt = at;
      block.returnUs = Math.min(block.returnUs, returnUs[at]!);
      blocks.set(id, block);
      if (isEarlierValue(id)) initial = block;
    }
  }
  // An unacknowledged put that nobody read may never have happened.
  for (const block of blocks.values()) if (block !== initial && block.returnUs < Infinity) items.push(block);
  return { items, initial, unknownDeletesUs };
}

/** The list holds only concurrent deletes, so it is no longer than the number of workers. */
function takeMostUrgent(deletes: Item[]): Item | undefined {
  let best = 0;
  for (let i = 1; i < deletes.length; i++) if (deletes[i]!.returnUs < deletes[best]!.returnUs) best = i;
  return deletes.splice(best, 1)[0];
}

class UnplacedItems {
  /** The item with the earliest deadline. */
  first: Item | undefined;

  constructor(items: readonly Item[]) {
    const sorted = items.toSorted((a, b) => a.returnUs - b.returnUs);
    sorted.forEach((item, index) => {
      item.previous = sorted[index - 1];
      item.next = sorted[index + 1];
    });
    this.first = sorted[0];
  }

  get deadlineUs(): number {
    return this.first?.returnUs ?? Infinity;
  }

  remove(item: Item): void {
    item.isPlaced = true;
    if (item.previous === undefined) this.first = item.next;
    else item.previous.next = item.next;
    if (item.next !== undefined) item.next.previous = item.previous;
  }
}
