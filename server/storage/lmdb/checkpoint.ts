/**
 * A checkpoint writes the operations that have accumulated in memory and in the write-ahead log to the LMDB
 * table.
 */
import type { LmdbStorage } from './lmdb-storage.js';
import { diskFull } from './log-disk.js';
import type { LayerWrite } from './memory-layer.js';
import { bytesOf, footprintAfter, type RecordTable, type TableWrite } from './record-table.js';
import { placeWrite, statisticsWrite } from './store-metadata.js';
import type { LogPlace } from './write-ahead-log.js';

/** Maximum number of records per transaction. Passing this many to LMDB blocks the event loop for about 2 ms. */
const transactionRecordsMax = 1000;
/**
 * The fraction of the available space that one transaction may use. It is well below 1, because LMDB can only
 * reuse freed pages two transactions later.
 */
const spaceShare = 1 / 4;

/**
 * On a full disk, values are only written while at least this much space is left, because later deletes need
 * a few new pages before they free any.
 */
const keptForDeletesBytes = 256 * 1024;

interface Slice<Writes = readonly LayerWrite[]> {
  readonly storage: LmdbStorage;
  readonly writes: Writes;
  /** Whether this slice holds the last writes for its partition. */
  readonly isLast: boolean;
}

/**
 * Writes each partition's moving layer (the in-memory operations set aside for this checkpoint; see
 * lmdb-storage.ts) to the table, in transactions of limited size. The last transaction records the log
 * position up to which the table is complete. After a crash during a checkpoint, the log is replayed from the
 * previous position, which may rewrite records that are already in the table. Rejects with a StorageError.
 *
 * Every operation in the layers must already be flushed to the log, whatever the durability level. Otherwise,
 * after a crash, the table could hold an operation while earlier operations are lost.
 *
 * With `deletesFirst`, all deletes are written before any value, so that values can reuse the pages that the
 * deletes free.
 */
export async function checkpoint(
  table: RecordTable,
  storages: readonly LmdbStorage[],
  place: LogPlace,
  deletesFirst: boolean,
): Promise<void> {
  for (const { slices, isLast } of transactionsOf(table, partitionsOf(storages, deletesFirst))) {
    const hasValues = deletesFirst && slices.some(({ writes }) => writes.some(isValue));
    if (hasValues && table.space().availableBytes < keptForDeletesBytes) throw diskFull();
    const moved = slices.map((slice) => ({ ...slice, inTable: slice.storage.inTableAfter(slice.writes) }));
    const writes: TableWrite[] = [];
    for (const slice of moved)
      writes.push(...slice.writes, statisticsWrite(slice.storage.position, slice.inTable));
    if (isLast) writes.push(placeWrite(place));
    await table.commit(writes);
    for (const { storage, inTable, isLast } of moved) storage.moved(inTable, isLast);
  }
}

/** Yields the writes of each partition. `undefined` marks a point where the transaction must end. */
function* partitionsOf(
  storages: readonly LmdbStorage[],
  deletesFirst: boolean,
): Generator<Slice<Iterable<LayerWrite>> | undefined> {
  const values: Slice[] = [];
  for (const storage of storages) {
    if (!storage.hasMoving) continue;
    if (!deletesFirst) {
      yield { storage, writes: storage.moving(), isLast: true };
      continue;
    }
    const writes = [...storage.moving()];
    const kept = writes.filter(isValue);
    if (kept.length > 0) values.push({ storage, writes: kept, isLast: true });
    yield { storage, writes: writes.filter((write) => !isValue(write)), isLast: kept.length === 0 };
  }
  if (values.length > 0) yield* [undefined, ...values];
}

function isValue(write: TableWrite): boolean {
  return footprintAfter(write) > 0;
}

/**
 * Splits the writes into transactions, each sized for the space that is left when it starts. The last
 * transaction may be empty.
 */
function* transactionsOf(
  table: RecordTable,
  partitions: Iterable<Slice<Iterable<LayerWrite>> | undefined>,
): Generator<{ slices: Slice[]; isLast: boolean }> {
  let slices: Slice[] = [];
  let take = transactionLimit(table);
  function* endTransaction() {
    if (slices.length > 0) yield { slices, isLast: false };
    slices = [];
    take = transactionLimit(table);
  }
  for (const partition of partitions) {
    if (partition === undefined) {
      yield* endTransaction();
      continue;
    }
    const { storage, isLast } = partition;
    let writes: LayerWrite[] = [];
    for (const write of partition.writes) {
      while (!take(write)) {
        if (writes.length > 0) slices.push({ storage, writes, isLast: false });
        writes = [];
        yield* endTransaction();
      }
      writes.push(write);
    }
    if (writes.length > 0) slices.push({ storage, writes, isLast });
  }
  yield { slices, isLast: true };
}

/**
 * Returns a function that tracks the size of a new transaction. The function takes the next write and returns
 * whether that write still fits. The first write always fits.
 */
function transactionLimit(table: RecordTable): (write: TableWrite) => boolean {
  const { availableBytes, neededBytes } = table.space();
  let count = 0;
  let bytes = 0;
  return (write) => {
    count++;
    bytes += bytesOf(write);
    return (
      count === 1 ||
      (count <= transactionRecordsMax && neededBytes(count, bytes) <= availableBytes * spaceShare)
    );
  };
}
