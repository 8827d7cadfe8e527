/**
 * Messages of transfers between two members, and of the requests that lead to them. A message names a transfer by the
 * number that its sender gave it and by the incarnation of that sender, so messages of a former incarnation match
 * nothing. Contents, by kind:
 *
 *   begin   JSON, see TransferBegin: the records to come, and the node that they are for
 *   accept  JSON {dataId, hasRecords}: names the receiver's data, by another id when it may have lost some; and whether
 *           it has records where these go
 *   refuse  JSON {code, why}: the receiver does not take this transfer, or no longer
 *   chunk   sequence (4), count of records (4), records as in record-chunk.ts
 *   ack     sequence (4), count (4), digest (4): this chunk, and all before it, are durable
 *   offer   keys and versions of the next chunk, see record-chunk.ts; only to a receiver that has records
 *   want    the records of an offer that the receiver lacks
 *   end     chunks (4), count (4), digest (4) of all records that were sent
 *   done    the same of all that were received and are durable
 *   cancel  JSON {why}: the sender gives up
 *   alive   -
 *   repairRequest  JSON {positions, part}: asks the receiver for its records of the keys of these partitions, or of a
 *           part of them, see LeafPart
 *   repairReply    JSON {empty}: partitions of which the sender has no records; those of the others will follow
 *   treeRequest, treeReply  digests of a vnode's Merkle tree, see anti-entropy/tree-message.ts; a reply has the number
 *           of its request
 *   reapRequest, reapReply  tombstones that may be deleted, see tombstone-gc/reap-votes.ts; numbered likewise
 *
 * Numbers are big-endian. The digest of a transfer folds those of its chunks, in their order (foldDigest).
 */
import * as z from 'zod';
import { type KeyPlacement, type NodeName, nodeName } from '../ring/index.js';
import { leafOf, leavesOfTree } from '../vnode/index.js';

export const transferMessageKind = {
  begin: 1,
  accept: 2,
  refuse: 3,
  chunk: 4,
  ack: 5,
  end: 6,
  done: 7,
  cancel: 8,
  alive: 9,
  repairRequest: 10,
  repairReply: 11,
  treeRequest: 12,
  treeReply: 13,
  reapRequest: 14,
  reapReply: 15,
  offer: 16,
  want: 17,
} as const;

/** Its content is a view into the frame that it came in, or a buffer of its own. */
export interface TransferMessage {
  /** One of transferMessageKind. */
  readonly kind: number;
  /** The partition at the receiver. */
  readonly position: number;
  readonly id: number;
  /** The incarnation of the transfer's sender. */
  readonly incarnation: number;
  readonly content: Buffer;
}

/**
 * - hinted: a fallback returns records to their owner.
 * - ownership: an owner sends its partition to the next owner.
 * - repair: a replica sends records that another one may lack.
 * - resize: an owner sends the records of its partition that belong to another member in the future ring.
 */
export const transferKinds = ['hinted', 'ownership', 'repair', 'resize'] as const;
export type TransferKind = (typeof transferKinds)[number];

const word = z.int().min(0).max(0xffffffff);
const name = z.string().transform((text): NodeName => nodeName(text));

const beginSchema = z.strictObject({
  kind: z.enum(transferKinds),
  clusterId: z.string().max(64),
  /** The receiver's name and, as `targetLife`, its incarnation, as the sender knows them. */
  target: name,
  targetLife: word,
  /** Of ownership and resize: the epoch at which the move was decided. */
  since: z.int().min(0),
});
export type TransferBegin = z.output<typeof beginSchema>;

/**
 * - wrong-target: the message was for another node, cluster or incarnation.
 * - not-owner: in the receiver's ring it is neither the owner of the partition nor the next one.
 * - busy: the receiver takes no more transfers for now.
 * - unknown: the receiver has no such transfer, or no longer.
 * - storage: the receiver could not store a record.
 * - bad-chunk: a message could not be read, or was not the next one.
 */
const refusalCodes = ['wrong-target', 'not-owner', 'busy', 'unknown', 'storage', 'bad-chunk'] as const;
export type RefusalCode = (typeof refusalCodes)[number];
const refusalSchema = z.strictObject({ code: z.enum(refusalCodes), why: z.string().max(500) });
export type Refusal = z.output<typeof refusalSchema>;

const acceptSchema = z.strictObject({ dataId: z.string().max(100), hasRecords: z.boolean() });
const cancelSchema = z.strictObject({ why: z.string().max(500) });

const positions = z.array(z.int().min(0).max(0xffff)).max(0x10000);
const leaf = z
  .int()
  .min(0)
  .max(leavesOfTree - 1);
const partSchema = z.strictObject({
  home: z.int().min(0).max(0xffff),
  leaves: z.array(leaf).max(leavesOfTree),
});
const repairRequestSchema = z.strictObject({ positions, part: partSchema.optional() });
const repairReplySchema = z.strictObject({ empty: positions });

export const readBegin = (content: Buffer) => parsed(beginSchema, content);
export const readAccept = (content: Buffer) => parsed(acceptSchema, content);
export const readRefusal = (content: Buffer) => parsed(refusalSchema, content);
export const readCancel = (content: Buffer) => parsed(cancelSchema, content);
export const readRepairRequest = (content: Buffer) => parsed(repairRequestSchema, content);
export const readRepairReply = (content: Buffer) => parsed(repairReplySchema, content);

/** Undefined if the content is not JSON of that shape. */
function parsed<T extends z.ZodType>(schema: T, content: Buffer): z.output<T> | undefined {
  try {
    return schema.safeParse(JSON.parse(content.toString())).data;
  } catch {
    // Not JSON, or an invalid node name.
    return undefined;
  }
}

export type JsonContent =
  | TransferBegin
  | Refusal
  | { dataId: string; hasRecords: boolean }
  | { why: string }
  | { positions: readonly number[]; part?: { home: number; leaves: number[] } }
  | { empty: readonly number[] };

export function jsonContent(value: JsonContent): Buffer {
  return Buffer.from(JSON.stringify(value));
}

/** The size of a chunk's header, before its records. */
export const chunkHeaderBytes = 8;

export function writeChunkHeader(content: Buffer, number: number, count: number): void {
  content.writeUInt32BE(number, 0);
  content.writeUInt32BE(count, 4);
}

/**
 * Count and digest of the records of one chunk, with its sequence as `number`; or of a whole transfer, with the
 * number of its chunks.
 */
export interface RecordTotals {
  number: number;
  count: number;
  digest: number;
}

const totalsBytes = 12;

export function totalsContent({ number, count, digest }: RecordTotals): Buffer {
  const content = Buffer.allocUnsafe(totalsBytes);
  content.writeUInt32BE(number, 0);
  content.writeUInt32BE(count, 4);
  content.writeUInt32BE(digest, 8);
  return content;
}

export function readTotals(content: Buffer): RecordTotals | undefined {
  if (content.length !== totalsBytes) return undefined;
  return {
    number: content.readUInt32BE(0),
    count: content.readUInt32BE(4),
    digest: content.readUInt32BE(8),
  };
}

/** The digest of a transfer with one more chunk: it depends on the order of the chunks. */
export function foldDigest(digest: number, chunkDigest: number): number {
  return (Math.imul(digest, 0x01000193) ^ chunkDigest) >>> 0;
}

/** A part of a home partition's records: those whose keys are in some leaves of its Merkle tree. */
export interface LeafPart {
  readonly home: number;
  readonly leaves: ReadonlySet<number>;
}

export function isInPart(placement: KeyPlacement, { home, leaves }: LeafPart, key: Buffer): boolean {
  return placement.position(key, 0, key.length) === home && leaves.has(leafOf(placement, key));
}

/** A member's request for this node's records of one of its partitions. */
export interface RepairRequest {
  readonly position: number;
  readonly target: NodeName;
  readonly targetIncarnation: number;
  /** Undefined: all records. */
  readonly part: LeafPart | undefined;
}
