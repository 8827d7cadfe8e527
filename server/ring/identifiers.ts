/**
 * The names and numbers of a ring's parts, and their checks. A partition has three:
 *
 * - position: 0 to ringSize-1. The code counts with it.
 * - index: position * 2^160 / ringSize, as in Riak Core. People see it, and the Redis commands.
 * - id: position + ringSize. It also tells the size of the partition's ring.
 */

import assert from 'node:assert/strict';
import { RkvError } from '../../platform/rkv-error.js';

/**
 * The bounds of the ring size, those of Riak's configuration. A ring size is a power of two, so that a partition is the
 * top bits of a hash and no boundary needs rounding.
 */
export const ringSizeMin = 8;
export const ringSizeMax = 1024;
export const ringSizeDefault = 64;

export function isRingSize(size: number): boolean {
  return Number.isInteger(Math.log2(size)) && size >= ringSizeMin && size <= ringSizeMax;
}

/** Returns the size; throws a RingError unless it is a power of two from 8 to 1024. */
export function checkedRingSize(size: number): number {
  if (!isRingSize(size)) {
    throw new RingError(
      'bad-ring-size',
      `The ring size ${size} is not valid: use a power of two from ${ringSizeMin} to ${ringSizeMax}, for example ${ringSizeDefault}.`,
    );
  }
  return size;
}

/** The number of SHA-1 hashes, and so of points on the ring. */
export const hashSpace = 2n ** 160n;

/** The index of the partition at a position: position * 2^160 / ringSize. */
export function partitionIndex(position: number, ringSize: number): bigint {
  assert(
    Number.isInteger(position) && position >= 0 && position < ringSize,
    `no position ${position} of ${ringSize}`,
  );
  return BigInt(position) * partitionSpan(ringSize);
}

/** The index in decimal, as replies and logs print it. Computed once per ring size, since many replies need it. */
export function partitionName(position: number, ringSize: number): string {
  let names = namesBySize.get(ringSize);
  if (names === undefined) {
    checkedRingSize(ringSize);
    names = Array.from({ length: ringSize }, (_, at) => partitionIndex(at, ringSize).toString());
    namesBySize.set(ringSize, names);
  }
  const name = names[position];
  assert(name !== undefined, `no position ${position} of ${ringSize}`);
  return name;
}

/** The position of a partition's index; throws a RingError unless the index is exactly a boundary of the ring. */
export function positionOfPartition(index: bigint, ringSize: number): number {
  const span = partitionSpan(ringSize);
  if (index < 0n || index >= hashSpace || index % span !== 0n) {
    throw new RingError(
      'bad-partition',
      `${index} is not a partition in a ring of size ${ringSize}: use a multiple of ${span} below 2^160.`,
    );
  }
  return Number(index / span);
}

/** The number of hashes that belong to one partition: 2^160 / ringSize. */
function partitionSpan(ringSize: number): bigint {
  return hashSpace / BigInt(checkedRingSize(ringSize));
}

// At most one entry for each of the eight ring sizes.
const namesBySize = new Map<number, readonly string[]>();

/** One more than the highest partition id. */
export const partitionIdEnd = 2 * ringSizeMax;

/**
 * The id of a partition: its position plus the size of its ring. Rings of two sizes have no id in common, which matters
 * while a ring is resized, and the ring size follows from the id.
 *
 * Worked example: position 5 of a ring of 16 has the id 21 (10101 in binary), and position 5 of one of 64 the id 69.
 */
export function partitionId(position: number, ringSize: number): number {
  return ringSize + position;
}

export function isPartitionId(id: number): boolean {
  return id >= ringSizeMin && id < partitionIdEnd;
}

/** The size of the partition's ring: the highest bit of its id. */
export function ringSizeOf(id: number): number {
  return 1 << (31 - Math.clz32(id));
}

export function positionOf(id: number): number {
  return id - ringSizeOf(id);
}

/** For people: `5 of 16`. */
export function partitionText(id: number): string {
  return `${positionOf(id)} of ${ringSizeOf(id)}`;
}

/**
 * A checked node name, `name@host` as in Erlang, for example node1@127.0.0.1. It identifies the node and sorts it, so
 * a node must have one spelling: a name is never trimmed, lower-cased or resolved.
 */
export type NodeName = string & { readonly brand: 'NodeName' };

export const nodeNameLengthMax = 255;

const pattern = /^[A-Za-z0-9_][A-Za-z0-9_.-]*@[A-Za-z0-9_.:[\]-]+$/;

export function isNodeName(text: string): text is NodeName {
  return text.length <= nodeNameLengthMax && pattern.test(text);
}

/** Returns the text as a node name; throws a RingError unless it reads `name@host`. */
export function nodeName(text: string): NodeName {
  if (!isNodeName(text)) {
    throw new RingError(
      'bad-node-name',
      `${JSON.stringify(text.slice(0, nodeNameLengthMax))} is not a valid node name: use name@host with letters, digits, dots and dashes, at most ${nodeNameLengthMax} characters, for example node1@127.0.0.1.`,
    );
  }
  return text;
}

export type RingErrorCode =
  | 'bad-ring-size'
  | 'bad-node-name'
  | 'bad-cluster-id'
  | 'bad-members'
  | 'bad-partition'
  | 'bad-ring-text';

/**
 * The error of input that describes no ring: a wrong size or node name, or a damaged ring text. The message is one
 * sentence with what was given and what is right.
 */
export class RingError extends RkvError {
  override readonly name = 'RingError';
  readonly code: RingErrorCode;
  /** Nothing was changed: a ring is checked before it is used. */
  readonly definite = true;

  constructor(code: RingErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
