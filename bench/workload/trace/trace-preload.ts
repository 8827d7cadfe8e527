// Works out what `--preload` must write so that the reads of a trace find their keys.
import { stringCommands } from './redis-monitor.js';
import { keyOf, type Trace, TraceBuilder, TraceError } from './trace.js';
import { isPut } from './trace-csv.js';

/** The size of a preloaded value if the trace never shows the size for its key. */
const valueBytesDefault = 100;
/** A JavaScript Map holds at most 2^24 entries. */
const keysMax = 16_000_000;

const plainReads = ['get', 'read'];
const reads = [...plainReads, 'read_modify_write', 'get_or_put'];
const deletes = ['delete', 'del', 'remove'];
/** These commands work on a key of any type and content. */
const untyped = /^(?:p?expire|p?ttl|persist|type|touch)$/;

/**
 * Returns one put for each key that the trace reads before writing it, or undefined if there is no such key.
 * The value has the first size that the trace shows for the key. If the trace records misses, a key whose first read
 * missed is left out.
 *
 * `captured` is the same trace with its original Redis commands. Keys that those commands use as a counter,
 * hash or other type are not preloaded, because a value of random bytes would make the commands fail.
 */
export function preloadOf(trace: Trace | undefined, captured?: Trace): Trace | undefined {
  if (trace === undefined) return undefined;
  const notLoaded = -1;
  const sizes = new Map<string, number>();
  const set = (key: string, size: number): void => {
    if (sizes.set(key, size).size > keysMax)
      throw new TraceError(`--preload supports at most ${keysMax} distinct keys; split the trace`);
  };
  for (let k = 0; captured?.commands !== undefined && k < captured.count; k++) {
    const name = captured.operations[captured.operation[k]!]!;
    if (!stringCommands.has(name) && !untyped.test(name))
      set(keyOf(captured, k).toString('latin1'), notLoaded);
  }
  for (let k = 0; k < trace.count; k++) {
    const name = trace.operations[trace.operation[k]!]!;
    const key = keyOf(trace, k).toString('latin1');
    const size = sizes.get(key);
    if (size === undefined && isMiss(trace, k)) set(key, notLoaded);
    else if (size === 0 || (size === undefined && reads.includes(name))) set(key, trace.valueBytes[k]!);
    else if (size === undefined && (isPut(name) || deletes.includes(name))) set(key, notLoaded);
  }
  const builder = new TraceBuilder();
  for (const [key, size] of sizes)
    if (size !== notLoaded)
      builder.add({
        atUs: 0,
        operation: 'put',
        key: Buffer.from(key, 'latin1'),
        valueBytes: size || valueBytesDefault,
      });
  return builder.count === 0 ? undefined : builder.build();
}

function isMiss({ recordsMisses, operations, operation, valueBytes }: Trace, k: number): boolean {
  return recordsMisses === true && valueBytes[k] === 0 && plainReads.includes(operations[operation[k]!]!);
}

/**
 * Returns the share of reads that hit in the trace, and the share that will hit in a store that holds only `preload` and
 * forgets nothing. Returns undefined if the trace does not record misses.
 */
export function hitRatios(
  trace: Trace,
  preload: Trace | undefined,
): { recorded: number; replayed: number } | undefined {
  if (trace.recordsMisses !== true) return undefined;
  const held = new Set<string>();
  for (let k = 0; preload !== undefined && k < preload.count; k++)
    held.add(keyOf(preload, k).toString('latin1'));
  let [count, recorded, replayed] = [0, 0, 0];
  for (let k = 0; k < trace.count; k++) {
    const name = trace.operations[trace.operation[k]!]!;
    const key = keyOf(trace, k).toString('latin1');
    if (plainReads.includes(name)) {
      count++;
      if (!isMiss(trace, k)) recorded++;
      if (held.has(key)) replayed++;
    } else if (deletes.includes(name)) held.delete(key);
    else if (isPut(name) || reads.includes(name)) held.add(key);
  }
  return count === 0 ? undefined : { recorded: recorded / count, replayed: replayed / count };
}
