// PostgreSQL's extended protocol, version 3, as far as a load needs it: statements are parsed once per connection, then an
// operation is one Bind, Execute and Sync. Rows are counted and not built. A client library has logged in before.
// https://www.postgresql.org/docs/current/protocol-message-formats.html
import { type EncodedWords, TextHead } from '../wire/byte-writer.js';
import { noTicket, type WireConnection } from '../wire/connection.js';
import { FrameReader } from '../wire/frame-reader.js';
import type { SqlError, SqlProtocol, SqlReplies } from './session.js';
import type { SqlStatement } from './statement.js';

/** Type byte and size. */
const headerBytes = 5;
/** The server's own limit on a message. */
const messageBytesMax = 2 ** 30;
/** The type whose parameters are sent as they are; texts of all others are read by the server. */
const byteaType = 17;

/** Codes of errors after which a statement may have taken effect: lost connections and servers that end. */
const indefiniteStates = /^(08|57P|40003)/;

const rowMessage = 0x44; // D
const errorMessage = 0x45; // E
const readyMessage = 0x5a; // Z
const parameterMessage = 0x74; // t
const copyInMessage = 0x47; // G
const copyBothMessage = 0x57; // W

/** All other messages that a server may send here; none of them matters to a load. */
const ignoredMessages = new Set([...'123ACHITNSdcnsv'].map((letter) => letter.charCodeAt(0)));

/** The bytes of a statement's Bind that stay, and all that follows its parameters. */
interface BoundStatement {
  readonly head: EncodedWords;
  readonly tail: EncodedWords;
  /** The size that Bind names for itself, without parameters. */
  readonly bindBytes: number;
  /** Room for head, tail and the sizes of parameters. */
  readonly bytesMax: number;
}

export class PostgresProtocol implements SqlProtocol {
  readonly server = 'a PostgreSQL server';
  readonly silenceHint = 'a lock on a table may hold up the statements';
  readonly lossCodes = { sent: 'connection_lost', unsent: 'disconnected' };
  readonly #connection: WireConnection;
  readonly #statements: readonly SqlStatement[];
  readonly #replies: SqlReplies;
  readonly #reader: FrameReader;
  /** Of each statement that the server has described on this connection. */
  readonly #bound: (BoundStatement | undefined)[] = [];
  /** Statements whose descriptions are awaited, in their order. */
  readonly #awaited: number[] = [];
  #isPreparing = false;
  /** The statement that runs as soon as it is prepared. */
  #late: number | undefined;
  #rows = 0;
  #error: SqlError | undefined;

  constructor(connection: WireConnection, statements: readonly SqlStatement[], replies: SqlReplies) {
    this.#connection = connection;
    this.#statements = statements;
    this.#replies = replies;
    this.#reader = new FrameReader({
      headerBytes,
      sizeOf: messageSize,
      onFrame: (bytes, start, end) => this.#onMessage(bytes, start, end),
      takesBeginning: (bytes, start) => {
        if (bytes[start] !== rowMessage || this.#isRowObserved()) return false;
        this.#rows++;
        return true;
      },
    });
  }

  begin(): void {
    this.#reader.reset();
    this.#bound.length = 0;
    this.#rows = 0;
    this.#error = undefined;
    this.#isPreparing = true;
    this.#late = undefined;
    this.#awaited.length = 0;
    for (const [index, { isLate }] of this.#statements.entries()) if (!isLate) this.#prepare(index);
    this.#connection.writer.raw(messageOf('S', ''));
    this.#connection.expect(noTicket);
  }

  #prepare(index: number): void {
    const { writer } = this.#connection;
    writer.raw(messageOf('P', `${index}\0${this.#statements[index]!.text}\0\0\0`));
    writer.raw(messageOf('D', `S${index}\0`));
    this.#awaited.push(index);
  }

  read(bytes: Buffer, length: number): void {
    this.#reader.push(bytes, length);
  }

  execute(statement: number, ticket: number): void {
    const { writer } = this.#connection;
    const bound = this.#bound[statement];
    if (bound === undefined) {
      this.#late = statement;
      this.#prepare(statement);
      writer.raw(messageOf('S', ''));
      return;
    }
    const { head, tail, bindBytes, bytesMax } = bound;
    const { parameters } = this.#statements[statement]!;
    let drawnBytes = 0;
    for (const { slots } of parameters) drawnBytes += slots.end[ticket]! - slots.start[ticket]!;
    writer.reserve(bytesMax + drawnBytes);
    const sizeAt = writer.end + 1;
    writer.encoded(head);
    writer.view.setInt32(sizeAt, bindBytes + drawnBytes);
    for (const { slots, source } of parameters) {
      const start = slots.start[ticket]!;
      const bytes = slots.end[ticket]! - start;
      writer.view.setInt32(writer.end, bytes);
      writer.end += 4;
      writer.bytes(source.of(slots.buffers[ticket]!), start, bytes);
    }
    writer.encoded(tail);
  }

  rollBack(): void {
    this.#connection.writer.raw(messageOf('Q', 'ROLLBACK\0'));
  }

  #isRowObserved(): boolean {
    const ticket = this.#connection.nextTicket;
    return ticket !== noTicket && this.#replies.isObserved(ticket);
  }

  #onMessage(bytes: Buffer, start: number, end: number): void {
    const type = bytes[start]!;
    switch (type) {
      case rowMessage:
        if (this.#rows === 0 && this.#isRowObserved()) this.#observe(bytes, start + headerBytes);
        this.#rows++;
        return;
      case readyMessage:
        this.#onReady(bytes[start + headerBytes]!);
        return;
      case errorMessage:
        this.#onError(bytes.subarray(start + headerBytes, end));
        return;
      case parameterMessage:
        this.#onParameters(bytes, start + headerBytes);
        return;
      case copyInMessage:
      case copyBothMessage:
        throw new Error('a statement waits for data, as COPY ... FROM STDIN does; rkv sends none');
      default:
        if (!ignoredMessages.has(type))
          throw new Error(`a message has the type ${type}, which is not PostgreSQL's`);
    }
  }

  /** The first column of a row: the number of columns, then the value's size and bytes. */
  #observe(bytes: Buffer, at: number): void {
    const size = bytes.readInt32BE(at + 2);
    if (size >= 0) this.#replies.observe(this.#connection.nextTicket, bytes, at + 6, at + 6 + size);
  }

  #onReady(status: number): void {
    const [rows, error] = [this.#rows, this.#error];
    this.#rows = 0;
    this.#error = undefined;
    const ticket = this.#connection.takeTicket();
    const late = this.#late;
    if (late !== undefined) {
      this.#late = undefined;
      this.#awaited.length = 0;
    }
    if (late !== undefined && error === undefined) {
      this.execute(late, ticket);
      this.#connection.expect(ticket);
      this.#connection.flush();
      return;
    }
    // 'I' stands for idle, 'T' and 'E' for a transaction that is open or has failed.
    if (ticket !== noTicket) this.#replies.ended(ticket, rows, error, status !== 0x49);
    else if (error === undefined) {
      this.#isPreparing = false;
      this.#connection.opened();
    }
  }

  #onError(fields: Buffer): void {
    const { severity, code, message } = readError(fields);
    this.#error = { code, definite: !indefiniteStates.test(code), message };
    // The server closes the connection without a further word.
    if (severity === 'FATAL' || severity === 'PANIC') this.#connection.abandon(message);
    // It prepares nothing behind the first statement that it refuses.
    else if (this.#isPreparing) this.#refuse(this.#awaited[0]!, message);
  }

  #refuse(statement: number, reason: string): void {
    this.#error ??= { code: 'refused', definite: true, message: reason };
    if (!this.#isPreparing) return;
    this.#replies.refused(statement, reason);
    this.#connection.refuse(reason);
  }

  /** The types of a statement's parameters, in the order of the statements. */
  #onParameters(bytes: Buffer, at: number): void {
    if (this.#error !== undefined) return;
    const index = this.#awaited.shift()!;
    const { parameters, isObserved } = this.#statements[index]!;
    const count = bytes.readUInt16BE(at);
    if (count !== parameters.length) {
      const hint = 'inside of a text, write a quote twice';
      this.#refuse(index, `it has ${count} parameters, and ${parameters.length} are drawn; ${hint}`);
      return;
    }
    const types = parameters.map((_, parameter) => bytes.readInt32BE(at + 2 + 4 * parameter));
    this.#bound[index] = boundStatement(index, types, isObserved);
  }
}

function messageSize(bytes: Buffer, at: number): number {
  const size = (bytes[at + 1]! << 24) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 8) | bytes[at + 4]!;
  if (size < 4 || size > messageBytesMax) throw new Error(`a message claims ${size} bytes`);
  return size + 1;
}

/** `text` goes out in UTF-8. */
function messageOf(type: string, text: string): Buffer {
  const body = Buffer.from(text);
  const header = Buffer.alloc(headerBytes);
  header.write(type);
  header.writeInt32BE(4 + body.length, 1);
  return Buffer.concat([header, body]);
}

function boundStatement(index: number, types: readonly number[], isBinary: boolean): BoundStatement {
  const uint16 = (...numbers: readonly number[]): string =>
    String.fromCharCode(...numbers.flatMap((number) => [number >> 8, number & 255]));
  const formats = types.map((type) => (type === byteaType ? 1 : 0));
  // The portal has no name. The size is written with each Bind.
  const head = `B\0\0\0\0\0${index}\0${uint16(types.length, ...formats, types.length)}`;
  const resultFormats = isBinary ? uint16(1, 1) : uint16(0);
  const execute = 'E\0\0\0\x09\0\0\0\0\0';
  const tail = `${resultFormats}${execute}S\0\0\0\x04`;
  const sizesBytes = 4 * types.length;
  return {
    head: new TextHead(head, '', false).words(0),
    tail: new TextHead(tail, '', false).words(0),
    bindBytes: head.length - 1 + sizesBytes + resultFormats.length,
    bytesMax: head.length + tail.length + sizesBytes,
  };
}

/** The fields of an error: a letter, a text and a zero byte each. */
function readError(fields: Buffer): { severity: string; code: string; message: string } {
  const found: Record<string, string> = {};
  for (let at = 0; at < fields.length && fields[at] !== 0; ) {
    const end = fields.indexOf(0, at);
    if (end < 0) break;
    found[String.fromCharCode(fields[at]!)] = fields.toString('utf8', at + 1, end);
    at = end + 1;
  }
  const { C: code = 'error', M: message = 'no message', D: detail, H: hint } = found;
  const more = [detail, hint].filter((text) => text !== undefined).map((text) => `; ${text}`);
  return { severity: found.V ?? found.S ?? '', code, message: message + more.join('') };
}
