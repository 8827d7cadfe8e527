/**
 * Recovery runs when a store is opened. In one durable transaction, it replays the log into the table and
 * increments the incarnation (the store's start count). After a crash during recovery, the next start repeats
 * the recovery. Each group (a batch of logged operations) carries its incarnation, so old groups are never
 * mistaken for new ones.
 *
 * If the replay does not fit on the disk, only the incarnation is incremented. The log is left as it is and
 * its groups are *held*: the store serves them from memory, and rejects writes until they are in the table.
 *
 * The log ends at the first incomplete group, which is normal after a crash. But if a later group shows that
 * the incomplete group had been flushed, the disk has lost acknowledged writes.
 */
import { StorageError } from '../storage.js';
import { findGroups, forEachOperation, type GroupHeader, readGroup } from './log-format.js';
import { countChange, type PartitionStatistics } from './record-format.js';
import { footprintAfter, type RecordTable, type TableWrite } from './record-table.js';
import {
  identityWrite,
  placeWrite,
  readStatistics,
  statisticsWrite,
  type TablePlace,
} from './store-metadata.js';
import type { RecoveryReport, StoreIdentity } from './store-options.js';

/** The location of one group within a log file's contents. */
export interface LoggedGroup {
  log: Buffer;
  at: number;
  end: number;
}

interface RecoverOptions {
  place: TablePlace;
  next: StoreIdentity;
  acceptLoss: boolean;
  /** Frees some space on a full disk. */
  makeRoom: () => void;
}

/**
 * Recovers from `files`, the contents of the log files. Throws `corrupt` if flushed groups are missing and
 * `acceptLoss` is off, or `storage-full` if there is no space even to save the new incarnation. In the
 * result, `held` lists the groups that did not fit into the table, in order. It is undefined if everything
 * fit.
 */
export function recover(
  table: RecordTable,
  files: readonly Buffer[],
  { place, next, acceptLoss, makeRoom }: RecoverOptions,
): { report: RecoveryReport; held: readonly LoggedGroup[] | undefined } {
  const incarnation = place.incarnation ?? next.incarnation - 1;
  const { groups, last } = readLog(files, place, incarnation);
  const groupsLost = countLost(files, last, incarnation);
  if (groupsLost > 0 && !acceptLoss) {
    throw new StorageError(
      'corrupt',
      `The write-ahead log is corrupt: ${groupsLost} acknowledged groups of writes cannot be read. ` +
        'Start with --accept-loss to continue without them; other replicas may still have these writes.',
      { definite: true },
    );
  }
  const replayAll = () => table.commitSync((put) => replay(table, groups, next, put));
  let hasRoom = succeedsUnlessFull(replayAll);
  if (!hasRoom) {
    makeRoom();
    hasRoom = succeedsUnlessFull(replayAll);
  }
  if (!hasRoom) {
    table.commitSync((put) => {
      put(placeWrite({ ...place, incarnation }));
      put(identityWrite(next, { logIsOlder: true }));
    });
  }
  let operations = 0;
  visitOperations(groups, () => operations++);
  const report = {
    groupsReplayed: groups.length,
    operationsReplayed: operations,
    groupsLost,
    operationsHeld: hasRoom ? 0 : operations,
  };
  return { report, held: hasRoom ? undefined : groups };
}

/** Returns false if the commit did not fit on the disk, in which case it changed nothing. */
function succeedsUnlessFull(commit: () => void): boolean {
  try {
    commit();
    return true;
  } catch (error) {
    if (error instanceof StorageError && error.code === 'storage-full') return false;
    throw error;
  }
}

function replay(
  table: RecordTable,
  groups: readonly LoggedGroup[],
  next: StoreIdentity,
  put: (write: TableWrite) => void,
): void {
  const changed = new Map<number, PartitionStatistics>();
  visitOperations(groups, (log, keyAt, recordAt, end) => {
    const key = log.subarray(keyAt, recordAt);
    const record = recordAt === end ? undefined : log.subarray(recordAt, end);
    const position = key.readUInt16BE(0);
    const statistics = changed.get(position) ?? { ...readStatistics(table, position) };
    changed.set(position, statistics);
    countChange(statistics, table.footprint(key), footprintAfter({ key, record }));
    put({ key, record });
  });
  for (const [position, statistics] of changed) put(statisticsWrite(position, statistics));
  put(placeWrite({ generation: 0, offset: 0, sequence: 0 }));
  put(identityWrite(next));
}

/** Visits the operations in order; see `forEachOperation`. The record is empty if the key was removed. */
export function visitOperations(
  groups: readonly LoggedGroup[],
  visit: (log: Buffer, keyAt: number, recordAt: number, end: number) => void,
): void {
  for (const { log, at, end } of groups)
    forEachOperation(log, at, end, (_, keyAt, recordAt, recordEnd) => visit(log, keyAt, recordAt, recordEnd));
}

/** Returns the groups after a log position, in order, and the last sequence number. */
function readLog(
  files: readonly Buffer[],
  place: TablePlace,
  incarnation: number,
): { groups: LoggedGroup[]; last: number } {
  const groups: LoggedGroup[] = [];
  let { generation, offset, sequence } = place;
  const isNext = (header: GroupHeader) =>
    header.incarnation === incarnation && header.sequence === sequence + 1;
  while (true) {
    let log = files[generation % files.length]!;
    let group = readGroup(log, offset);
    if (group === undefined || !isNext(group.header) || group.header.generation !== generation) {
      // The log may continue at the beginning of the other file.
      log = files[(generation + 1) % files.length]!;
      group = readGroup(log, 0);
      if (group === undefined || !isNext(group.header) || group.header.generation !== generation + 1)
        return { groups, last: sequence };
      generation++;
      offset = 0;
    }
    groups.push({ log, at: offset, end: group.end });
    offset = group.end;
    sequence++;
  }
}

/**
 * Counts the groups after `last` that cannot be replayed, although a later group's header shows that they
 * were flushed.
 */
function countLost(files: readonly Buffer[], last: number, incarnation: number): number {
  let flushed = last;
  for (const log of files) {
    for (const header of findGroups(log, 0)) {
      if (header.incarnation === incarnation && header.sequence > last + 1)
        flushed = Math.max(flushed, header.flushedSequence);
    }
  }
  return flushed - last;
}
