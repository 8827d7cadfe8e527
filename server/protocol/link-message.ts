/**
 * The messages between nodes, and reading them. Writing is in frame-writer.ts. Every message begins with 12 bytes,
 * numbers big-endian:
 *
 *   0  kind    1  flags    2  id of the partition    4  slot    8  generation of the request
 *
 * and continues by kind (sizes in bytes; the expiry (8) before a value is there with `flagExpires` only):
 *
 *   put          version (16), key length (4), value length (4), key, expiry, value
 *   putAck       -
 *   get          key length (4), key
 *   getReply     version (16), value length (4), expiry, value; all zero if the flags say missing or failed, and
 *                without a value if the get has `flagVersionOnly`
 *   votePut      view (4), a hash of the primaries of the key as the sender knows them; then as put
 *   voteGet      view (4), then as get
 *   update       as put with a version of zeroes: a conditional update, for the key's coordinator; a tombstone means
 *                that the value stays. The partition is 1 if the reply may have a version, and 0 of older nodes
 *   updateReply  length (4); the old value, or why the update failed; before it the new record's version (16), if the
 *                flags say so
 *   hello        cluster id, node name, each behind one byte of length; the partition is the oldest protocol version
 *                that the node speaks, flags the newest (0: the same), slot its incarnation, and generation the last
 *                incarnation of the receiver that it has linked with (0: none)
 *   heartbeat    -; slot is the sender's time in milliseconds, on a clock of its own; with `flagHeard`, generation is
 *                the newest such time that the sender has received from the receiver
 *   ringEpoch    -; the sender made all later requests on this link by the ring of this epoch; slot and generation are
 *                its high and low half
 *   gossip       digest length (4), delta length (4), digest, delta: texts, either may be empty
 *   peerRequest  length (4), text: a command that only the receiver can execute; slot and generation identify it
 *   peerReply    length (4), text: its result
 *   transfer     content length (4), content; flags is the kind of transfer message, slot the transfer's number, and
 *                generation the sender's incarnation (transfer/transfer-message.ts)
 *   scan         from (8), to (8), most keys to visit (4), pattern length (4), pattern: a read of a range of the ring
 *   scanReply    covered (8), digest (8), keys visited (4), records (4), live records (4), length of the entries (4),
 *                entries, whose format is defined by coverage/
 */
import { type ByteRange, emptyRange } from '../byte-range.js';
import {
  emptyRecordView,
  expiryBytes,
  neverExpires,
  type RecordView,
  readExpiry,
  versionBytes,
} from '../storage/index.js';

/**
 * The newest link protocol that this node speaks. Two nodes use the newest that both know (`Peer.protocolVersion`).
 * Raise it with every change that an older node would misread, and send that only to peers of this version.
 *
 * 5  the first that later versions still speak
 * 6  the hello has the newest version and the receiver's last incarnation
 */
export const linkProtocolVersion = 6;
/** Nodes that know only older ones are refused: the steps of an upgrade must not skip a version that spoke both. */
export const linkProtocolOldest = 5;

export const messageKind = {
  hello: 1,
  heartbeat: 2,
  put: 3,
  putAck: 4,
  get: 5,
  getReply: 6,
  ringEpoch: 7,
  gossip: 8,
  peerRequest: 9,
  peerReply: 10,
  transfer: 16,
  votePut: 17,
  voteGet: 18,
  update: 19,
  updateReply: 20,
  scan: 32,
  scanReply: 33,
} as const;

export const headerBytes = 12;

/** In put and getReply: the record is a tombstone. */
export const flagTombstone = 1;
/** In getReply: there is no record. */
export const flagMissing = 2;
/** In putAck and getReply: the vnode failed, and changed nothing. */
export const flagFailed = 4;
/** In putAck: the key had a value before. */
export const flagExisted = 8;
/** In putAck, with `flagFailed`: the disk failed, and the record may be stored or not. */
export const flagUncertain = 16;
/** In put and getReply: the value has an expiry. */
export const flagExpires = 32;

/**
 * In heartbeat: the sender's disk is full. In putAck, with `flagFailed`: that is why the write was rejected. Older nodes
 * ignore this bit, so it needs no new protocol version.
 */
export const flagDiskFull = 64;

/** In heartbeat: the sender has received a time from the receiver. */
export const flagHeard = 1;

/** In get: the reply needs no value, only the version. */
export const flagVersionOnly = 16;

/** In scan and scanReply: only counts, without entries. */
export const flagCounts = 1;
/** In scan: only keys that match the pattern. */
export const flagPattern = 2;
/** In scanReply: the member's vnodes have different counts. */
export const flagMixed = 2;
/** In scanReply, with `flagFailed`: the member is busy, or the pattern costs too much to match. */
export const flagBusy = 16;
export const flagCostly = 32;

/** The first message on each link: the identity of the node. */
export interface Hello {
  /** The oldest version that the node speaks, and the newest. */
  readonly protocolOldest: number;
  readonly protocolVersion: number;
  readonly incarnation: number;
  /** The last incarnation of the receiver that the node has linked with; 0 if it knows of none. */
  readonly heardIncarnation: number;
  readonly clusterId: string;
  readonly nodeName: string;
}

/** The longest text of a message. The state of 1024 members and partitions takes a tenth of it. */
export const textBytesMax = 4 * 1024 * 1024;

/** The result of `read` for bytes that are no message. */
export const malformed = -1;

/** A reusable message, with views into the frame that it came in. `kind` determines which fields are valid. */
export class LinkMessage {
  kind = 0;
  flags = 0;
  partition = 0;
  /**
   * Read as a signed number, so that it is always a small integer to V8, and so is every index computed from it. Once a
   * field has held anything else, all reads of it are slower.
   */
  slot = 0;
  generation = 0;
  /** Of votePut and voteGet. */
  view = 0;
  /** The key of put, update and get; the content of transfer and updateReply. */
  readonly key: ByteRange = emptyRange();
  /** Of put, update and getReply. */
  readonly record: RecordView = emptyRecordView();
  /** Of scan and scanReply. */
  readonly range = new RangeFields();
  /** Of hello. */
  hello: Hello | undefined;
  /** Of gossip; empty if there is none. */
  digest = '';
  delta = '';
  /** Of peerRequest and peerReply. */
  text = '';

  /** Of ringEpoch. */
  get ringEpoch(): number {
    return (this.slot >>> 0) * 2 ** 32 + this.generation;
  }

  /** Reads the message at `body[at..end)`. Returns where the next one begins, or `malformed`. */
  read(body: Buffer, at: number, end: number): number {
    if (at + headerBytes > end) return malformed;
    this.kind = body[at]!;
    this.flags = body[at + 1]!;
    this.partition = body.readUInt16BE(at + 2);
    this.slot = body.readInt32BE(at + 4);
    this.generation = body.readUInt32BE(at + 8);
    const content = at + headerBytes;
    switch (this.kind) {
      case messageKind.put:
      case messageKind.update:
        return this.#readPut(body, content, end);
      case messageKind.votePut:
        if (content + 4 > end) return malformed;
        this.view = body.readUInt32BE(content);
        return this.#readPut(body, content + 4, end);
      case messageKind.voteGet:
        if (content + 8 > end) return malformed;
        this.view = body.readUInt32BE(content);
        return this.#readKey(body, content + 8, content + 8 + body.readUInt32BE(content + 4), end);
      case messageKind.get:
      case messageKind.transfer:
      case messageKind.updateReply:
        if (content + 4 > end) return malformed;
        return this.#readKey(body, content + 4, content + 4 + body.readUInt32BE(content), end);
      case messageKind.getReply:
        if (content + versionBytes + 4 > end) return malformed;
        return this.#readRecord(
          body,
          content,
          content + versionBytes + 4,
          body.readUInt32BE(content + versionBytes),
          end,
        );
      case messageKind.putAck:
      case messageKind.heartbeat:
      case messageKind.ringEpoch:
        return content;
      case messageKind.gossip:
        return this.#readGossip(body, content, end);
      case messageKind.peerRequest:
      case messageKind.peerReply:
        return this.#readText(body, content, end);
      case messageKind.hello:
        return this.#readHello(body, content, end);
      case messageKind.scan:
        return this.range.readRequest(body, content, end);
      case messageKind.scanReply:
        return this.range.readReply(body, content, end);
      default:
        return malformed;
    }
  }

  #readPut(body: Buffer, at: number, end: number): number {
    const keyStart = at + versionBytes + 8;
    if (keyStart > end) return malformed;
    const keyEnd = this.#readKey(body, keyStart, keyStart + body.readUInt32BE(at + versionBytes), end);
    if (keyEnd === malformed) return malformed;
    return this.#readRecord(body, at, keyEnd, body.readUInt32BE(at + versionBytes + 4), end);
  }

  #readKey(body: Buffer, start: number, keyEnd: number, end: number): number {
    if (keyEnd > end) return malformed;
    this.key.bytes = body;
    this.key.start = start;
    this.key.end = keyEnd;
    return keyEnd;
  }

  #readRecord(body: Buffer, versionAt: number, valueAt: number, valueBytes: number, end: number): number {
    const { record } = this;
    const isExpiring = (this.flags & flagExpires) !== 0;
    const valueStart = isExpiring ? valueAt + expiryBytes : valueAt;
    if (valueStart + valueBytes > end) return malformed;
    record.expiresMs = isExpiring ? readExpiry(body, valueAt) : neverExpires;
    record.version = body;
    record.versionOffset = versionAt;
    record.tombstone = (this.flags & flagTombstone) !== 0;
    record.value = body;
    record.valueStart = valueStart;
    record.valueEnd = valueStart + valueBytes;
    return record.valueEnd;
  }

  #readGossip(body: Buffer, content: number, end: number): number {
    if (content + 8 > end) return malformed;
    const digestAt = content + 8;
    const deltaAt = digestAt + body.readUInt32BE(content);
    const next = deltaAt + body.readUInt32BE(content + 4);
    if (next > end || next - digestAt > textBytesMax) return malformed;
    this.digest = body.toString('utf8', digestAt, deltaAt);
    this.delta = body.toString('utf8', deltaAt, next);
    return next;
  }

  #readText(body: Buffer, content: number, end: number): number {
    if (content + 4 > end) return malformed;
    const next = content + 4 + body.readUInt32BE(content);
    if (next > end || next - content > textBytesMax) return malformed;
    this.text = body.toString('utf8', content + 4, next);
    return next;
  }

  #readHello(body: Buffer, content: number, end: number): number {
    const texts: string[] = [];
    let at = content;
    for (let i = 0; i < 2; i++) {
      if (at >= end || at + 1 + body[at]! > end) return malformed;
      texts.push(body.toString('utf8', at + 1, at + 1 + body[at]!));
      at += 1 + body[at]!;
    }
    const [clusterId, nodeName] = texts as [string, string];
    this.hello = {
      protocolOldest: this.partition,
      protocolVersion: Math.max(this.partition, this.flags),
      incarnation: this.slot >>> 0,
      heardIncarnation: this.generation,
      clusterId,
      nodeName,
    };
    return at;
  }
}

export const scanBytes = 24;
export const scanReplyBytes = 32;

/** The fields of scan and scanReply. */
export class RangeFields {
  from = 0;
  to = 0;
  visitedMax = 0;
  readonly pattern: ByteRange = emptyRange();
  covered = 0;
  digest = 0;
  visited = 0;
  records = 0;
  live = 0;
  readonly entries: ByteRange = emptyRange();

  readRequest(body: Buffer, at: number, end: number): number {
    if (at + scanBytes > end) return malformed;
    this.from = readPoint(body, at);
    this.to = readPoint(body, at + 8);
    this.visitedMax = body.readUInt32BE(at + 16);
    return pointTo(this.pattern, body, at + scanBytes, body.readUInt32BE(at + 20), end);
  }

  readReply(body: Buffer, at: number, end: number): number {
    if (at + scanReplyBytes > end) return malformed;
    this.covered = readPoint(body, at);
    this.digest = readPoint(body, at + 8);
    this.visited = body.readUInt32BE(at + 16);
    this.records = body.readUInt32BE(at + 20);
    this.live = body.readUInt32BE(at + 24);
    return pointTo(this.entries, body, at + scanReplyBytes, body.readUInt32BE(at + 28), end);
  }
}

/** Points the range at `bytes` bytes from `start` on; returns where they end. */
function pointTo(range: ByteRange, body: Buffer, start: number, bytes: number, end: number): number {
  if (start + bytes > end) return malformed;
  range.bytes = body;
  range.start = start;
  range.end = start + bytes;
  return range.end;
}

function readPoint(body: Buffer, at: number): number {
  return body.readUInt32BE(at) * 0x1_0000_0000 + body.readUInt32BE(at + 4);
}
