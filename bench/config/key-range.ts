// The keys that a generator draws, where they are whole numbers between two bounds: to load all of them before a run, and to
// tell people which keys it will write.
import { findDefinition, type GeneratorSpec } from '../generators/index.js';

interface KeyRange {
  readonly first: number;
  readonly count: number;
}

const upTo = (max: number): KeyRange => ({ first: 0, count: max + 1 });
const fromOne = (max: number): KeyRange => ({ first: 1, count: max });
const below = (count: number): KeyRange => ({ first: 0, count });
/** `max`, or `first` and `count`. */
const startAndCount = (first: number, count: number): KeyRange => ({ first, count });
const shared = (start: number, count?: number): KeyRange =>
  count === undefined ? below(start) : startAndCount(start, count);

/** By name; generators without bounds, such as pareto_int, have none. */
const ranges: Readonly<Record<string, (one: number, ...others: (number | undefined)[]) => KeyRange>> = {
  uniform_int: (max, count) => (count === undefined ? fromOne(max) : startAndCount(max, count)),
  eightytwenty_int: fromOne,
  truncated_pareto_int: upTo,
  resampled_pareto_int: upTo,
  hotspot_int: below,
  zipfian_int: below,
  scrambled_zipfian_int: below,
  latest_int: below,
  exponential_int: below,
  normal_int: (count, _mean, _deviation, start = 0) => startAndCount(start, count),
  sequential_int: below,
  partitioned_sequential_int: shared,
  cyclic_int: shared,
};

/** Of the integers, whatever they are converted to; undefined where there are none, or no end of them. */
export function keyRangeOf(spec: GeneratorSpec): KeyRange | undefined {
  const inner = innerOf(spec);
  if (inner === undefined) return undefined;
  if (inner !== spec) return keyRangeOf(inner);
  const [written, ...parameters] = spec;
  const name = findDefinition('key', written)?.name ?? written;
  return Object.hasOwn(ranges, name)
    ? ranges[name]!(Number(parameters[0]), ...parameters.slice(1).map(Number))
    : undefined;
}

/** Each key that the generator can draw, once, in the same form; undefined where they have no list. */
export function everyKeyOf(spec: GeneratorSpec): GeneratorSpec | undefined {
  const range = keyRangeOf(spec);
  if (range === undefined) return undefined;
  const inner = innerOf(spec);
  if (inner === spec) return ['partitioned_sequential_int', range.first, range.count];
  const [name, ...parameters] = spec;
  return [name, ...parameters.map((one) => (one === inner ? everyKeyOf(inner)! : one))];
}

/** The generator inside of a converter, or a plain one itself; undefined for keys that are made of several. */
function innerOf(spec: GeneratorSpec): GeneratorSpec | undefined {
  const nested = spec.filter((part) => typeof part === 'object');
  return nested.length > 1 ? undefined : (nested[0] ?? spec);
}
