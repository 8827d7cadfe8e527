/** Copies and compares a service's state and replies, without knowing their types. */
import { EventEmitter } from 'node:events';
import { inspect } from 'node:util';

/** A leaf is the text of its value. Maps, Sets and objects all become Maps, whose order does not matter. */
export type Snapshot = string | readonly Snapshot[] | ReadonlyMap<string, Snapshot>;

/** Private fields, closures and the insides of streams are invisible. `parents` ends circular references. */
export function snapshotOf(value: unknown, parents: readonly unknown[] = []): Snapshot {
  if (typeof value === 'function' || value instanceof EventEmitter || parents.includes(value)) return '…';
  if (value instanceof Uint8Array)
    return `bytes ${inspect(Buffer.from(value).toString('latin1'), unabridged)}`;
  if (typeof value !== 'object' || value === null || value instanceof Date) return inspect(value, unabridged);
  const copy = (inner: unknown) => snapshotOf(inner, [...parents, value]);
  if (Array.isArray(value)) return Array.from(value, copy);
  const entries: [unknown, unknown][] =
    value instanceof Map
      ? [...value]
      : value instanceof Set
        ? [...value].map((member) => [member, true])
        : Object.entries(Object.getOwnPropertyDescriptors(value)).map(([name, field]) => [name, field.value]);
  return new Map(
    entries
      .filter(([, inner]) => inner !== undefined)
      .map(([name, inner]) => [typeof name === 'string' ? name : textOf(copy(name)), copy(inner)]),
  );
}

const unabridged = { maxStringLength: null, breakLength: Number.POSITIVE_INFINITY };

/** Equal snapshots have the same text. */
export function textOf(snapshot: Snapshot, isOrdered = true): string {
  if (typeof snapshot === 'string') return snapshot;
  const isArray = Array.isArray(snapshot);
  const texts = [...snapshot.entries()].map(
    ([name, inner]) => (isArray ? '' : `${name}: `) + textOf(inner, isOrdered),
  );
  return isArray ? `[${(isOrdered ? texts : texts.sort()).join(', ')}]` : `{${texts.sort().join(', ')}}`;
}

/** Lists everything that has a name in a state, with its path. It does not look inside a key's part. */
export function* partsOf(
  snapshot: Snapshot,
  keys: readonly string[],
  path = 'state',
): Generator<{ path: string; name: string | number; part: Snapshot }> {
  if (typeof snapshot === 'string') return;
  for (const [name, part] of snapshot.entries()) {
    yield { path: `${path}.${name}`, name, part };
    if (!keys.includes(name as string)) yield* partsOf(part, keys, `${path}.${name}`);
  }
}

/**
 * Whether `actual` equals `expected`, except where `expected` differs from `control`. The control repeats the
 * expected steps on another vnode, so whatever differs in it is an ID or other bookkeeping of the vnode.
 */
export function agrees(
  { expected, actual, control }: Record<'expected' | 'actual' | 'control', Snapshot>,
  isOrdered: boolean,
): boolean {
  if (textOf(expected, isOrdered) === textOf(actual, isOrdered)) return true;
  if (shapeOf(expected) !== shapeOf(control)) return true;
  if (typeof expected === 'string' || shapeOf(expected) !== shapeOf(actual)) return false;
  const at = (snapshot: Snapshot, name: string | number) =>
    snapshot instanceof Map ? snapshot.get(name) : (snapshot as Snapshot[])[name as number];
  return [...expected.entries()].every(([name, inner]) =>
    agrees({ expected: inner, actual: at(actual, name), control: at(control, name) }, isOrdered),
  );
}

function shapeOf(snapshot: Snapshot): string {
  return typeof snapshot === 'string' ? snapshot : JSON.stringify([...snapshot.keys()].sort());
}
