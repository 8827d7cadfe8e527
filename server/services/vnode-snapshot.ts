/** Turns a vnode's state into the batches of a snapshot, and back. */
import type { PlacedVnode } from './placed-vnode.js';
import type { Encoded, SavedKeys, ServiceDisk } from './service.js';
import type { ServiceContext } from './service-context.js';

/** The approximate size of one batch. */
const batchBytes = 1024 * 1024;
/** A key that has outgrown the limit for messages can still be saved. */
const savedBytesMax = 256 * 1024 * 1024;

export interface SnapshotOptions {
  readonly context: ServiceContext;
  readonly disk: ServiceDisk;
}

/** Calls `onLost` instead of throwing, so that one vnode's failure does not cost the keys of the others. */
export function* batchesOf(
  { hosted, saved }: PlacedVnode,
  {
    context,
    disk,
    isComplete,
    onLost,
  }: SnapshotOptions & { isComplete: boolean; onLost(error: unknown): void },
): Generator<SavedKeys> {
  let keys: [string, Encoded][] = [];
  let sizeBytes = 0;
  let failure: { error: unknown; keys: string[] | null } | undefined;
  let listed: string[] = [];
  try {
    if (!context.service.isDurable) listed = hosted.keys();
  } catch (error) {
    failure = { error, keys: null };
  }
  for (const key of listed) {
    try {
      const data = hosted.encode(key, savedBytesMax);
      if (data !== undefined) keys.push([key, data]);
      sizeBytes += key.length + (data?.length ?? 0);
    } catch (error) {
      failure ??= { error, keys: [] };
      failure.keys!.push(key);
    }
    if (sizeBytes < batchBytes) continue;
    yield { vnode: saved, keys };
    [keys, sizeBytes] = [[], 0];
  }
  let unencoded: SavedKeys['unencoded'];
  try {
    unencoded = failure && { keys: failure.keys, state: disk.serialize(hosted.state) };
  } catch {
    onLost(failure!.error);
  }
  if (failure !== undefined) context.warn(failure.error);
  const completeIn = isComplete && failure === undefined ? context.incarnation : 0;
  yield { vnode: { ...saved, completeIn }, keys, unencoded };
}

/** Throws a ServiceError for a key that cannot be restored, unless the operator accepts its loss. */
export function restoreBatch(
  { hosted }: PlacedVnode,
  { keys, unencoded }: SavedKeys,
  { context, disk }: SnapshotOptions,
): void {
  const attempt = (restore: () => void) => {
    try {
      restore();
    } catch (error) {
      if (!disk.acceptsLoss) throw error;
      context.warn(error);
    }
  };
  for (const [key, data] of keys) attempt(() => hosted.merge(key, data));
  if (unencoded === undefined) return;
  const former = hosted.withState(disk.deserialize(unencoded.state));
  const move = (key: string) => {
    const data = former.encode(key, savedBytesMax);
    if (data !== undefined) hosted.merge(key, data);
  };
  attempt(() => {
    for (const key of unencoded.keys ?? former.keys()) attempt(() => move(key));
  });
}
