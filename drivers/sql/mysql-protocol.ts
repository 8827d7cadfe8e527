// The protocol of MySQL and MariaDB, as far as a load needs it: statements are prepared once per connection, and an operation is
// one COM_STMT_EXECUTE. Rows are counted and not built. A client library has logged in before, without compression, query
// attributes and other extensions that change these packets.
// https://mariadb.com/kb/en/clientserver-protocol/
import { type EncodedWords, TextHead } from '../wire/byte-writer.js';
import { noTicket, type WireConnection } from '../wire/connection.js';
import { FrameReader } from '../wire/frame-reader.js';
import type { SqlError, SqlProtocol, SqlReplies } from './session.js';
import type { SqlParameter, SqlStatement } from './statement.js';

/** Three bytes of size and the packet's number within its command or reply. */
const headerBytes = 4;
/** A packet of this size continues in the next one. */
const payloadBytesMax = 0xffffff;

const queryCommand = 0x03;
const prepareCommand = 0x16;
const executeCommand = 0x17;

const okPacket = 0x00;
const fileRequest = 0xfb;
const endPacket = 0xfe;
const errorPacket = 0xff;
/** An end has a few bytes; a longer packet that begins with its byte is a row. */
const endBytesMax = 8;

const inTransactionStatus = 0x0001;
const moreResultsStatus = 0x0008;

const integerType = 8;
const blobType = 252;
const textType = 253;
/** TINY, SHORT, LONG, LONGLONG, INT24 and YEAR. */
const integerTypes = new Set([1, 2, 3, 8, 9, 13]);
/** The character set of columns that hold any bytes. */
const binaryCharset = 63;
/** Numbers of so many digits are exact in JavaScript. */
const exactDigits = 15;
const wordSize = 2 ** 32;
/** The most bytes of a length before a value. */
const lengthBytesMax = 9;

/** Errors with which MySQL refuses to prepare a statement that it runs as a text. */
const unpreparable = new Set([1295, 1243]);
/** The server ends, the connection or the statement was killed, an unknown error, or one during a commit. */
const indefiniteCodes = new Set([1053, 1105, 1180, 1317, 1927, 3169]);

interface PreparedStatement {
  /** Undefined: the server takes it as a text only. */
  readonly head: EncodedWords | undefined;
  /** The size of the payload up to the first value. */
  readonly headBytes: number;
  /** The type with which each parameter is sent; one that is no integer then is sent as a text all the same. */
  readonly types: readonly number[];
}

export class MysqlProtocol implements SqlProtocol {
  readonly server = 'a MySQL server';
  readonly silenceHint = 'a lock on a table may hold up the statements';
  readonly #connection: WireConnection;
  readonly #statements: readonly SqlStatement[];
  readonly #replies: SqlReplies;
  readonly #reader: FrameReader;
  readonly #prepared: (PreparedStatement | undefined)[] = [];
  /** The statement that is being prepared; then its id and parameters, which the server defines. */
  #next = 0;
  #preparing: { id: number; types: number[]; parametersLeft: number } | undefined;
  /** Before the connection is open, or for a statement that runs as soon as it is prepared. */
  #isPreparing = false;
  #isOpen = false;
  /** Definitions of columns, and the packet that ends them. */
  #packetsToSkip = 0;
  #isInRows = false;
  #rows = 0;
  #isInTransaction = false;
  /** The packets so far of a payload that continues. */
  #parts: Buffer[] = [];

  constructor(connection: WireConnection, statements: readonly SqlStatement[], replies: SqlReplies) {
    this.#connection = connection;
    this.#statements = statements;
    this.#replies = replies;
    this.#reader = new FrameReader({
      headerBytes,
      sizeOf: (bytes, at) => headerBytes + bytes.readUIntLE(at, 3),
      onFrame: (bytes, start, end) => this.#onFrame(bytes, start + headerBytes, end),
      takesBeginning: (bytes, start, end) => this.#takesBeginning(bytes, start, end),
    });
  }

  begin(): void {
    this.#reader.reset();
    this.#prepared.length = 0;
    this.#preparing = undefined;
    this.#packetsToSkip = 0;
    this.#isInRows = false;
    this.#rows = 0;
    this.#isInTransaction = false;
    this.#parts = [];
    this.#isOpen = false;
    this.#next = -1;
    this.#prepareNext();
  }

  read(bytes: Buffer, length: number): void {
    this.#reader.push(bytes, length);
  }

  execute(statement: number, ticket: number): void {
    const { writer } = this.#connection;
    const prepared = this.#prepared[statement];
    if (prepared === undefined) {
      this.#prepare(statement);
      return;
    }
    const { head, headBytes, types } = prepared;
    const { text, parameters } = this.#statements[statement]!;
    if (head === undefined) {
      writer.raw(commandOf(queryCommand, text));
      return;
    }
    let drawnBytes = 0;
    for (const { slots } of parameters)
      drawnBytes += lengthBytesMax + slots.end[ticket]! - slots.start[ticket]!;
    writer.reserve(headerBytes + headBytes + drawnBytes);
    const from = writer.end;
    writer.encoded(head);
    const typesAt = writer.end - 2 * types.length;
    for (let index = 0; index < types.length; index++) {
      const isInteger = types[index] === integerType && this.#writeInteger(parameters[index]!, ticket);
      writer.view.setUint8(
        typesAt + 2 * index,
        isInteger || types[index] !== integerType ? types[index]! : textType,
      );
      if (!isInteger) this.#writeBytes(parameters[index]!, ticket);
    }
    const payloadBytes = writer.end - from - headerBytes;
    if (payloadBytes < payloadBytesMax) writer.view.setUint32(from, payloadBytes, true);
    else this.#split(from);
  }

  rollBack(): void {
    this.#connection.writer.raw(commandOf(queryCommand, 'ROLLBACK'));
  }

  /** Eight bytes, if the drawn digits are a number; otherwise it writes nothing and returns false. */
  #writeInteger({ slots }: SqlParameter, ticket: number): boolean {
    const [bytes, start, end] = [slots.buffers[ticket]!, slots.start[ticket]!, slots.end[ticket]!];
    if (end === start || end - start > exactDigits) return false;
    let number = 0;
    for (let at = start; at < end; at++) {
      const digit = bytes[at]! - 48;
      if (digit < 0 || digit > 9) return false;
      number = number * 10 + digit;
    }
    const { writer } = this.#connection;
    writer.view.setUint32(writer.end, number % wordSize, true);
    writer.view.setUint32(writer.end + 4, number / wordSize, true);
    writer.end += 8;
    return true;
  }

  /** A length of one byte or more, and the bytes. */
  #writeBytes({ slots, source }: SqlParameter, ticket: number): void {
    const { writer } = this.#connection;
    const start = slots.start[ticket]!;
    const length = slots.end[ticket]! - start;
    if (length < 251) writer.view.setUint8(writer.end++, length);
    else if (length < 2 ** 24) {
      writer.view.setUint32(writer.end, 0xfd + length * 256, true);
      writer.end += 4;
    } else {
      writer.view.setUint8(writer.end, 0xfe);
      writer.view.setUint32(writer.end + 1, length % wordSize, true);
      writer.view.setUint32(writer.end + 5, length / wordSize, true);
      writer.end += lengthBytesMax;
    }
    writer.bytes(source.of(slots.buffers[ticket]!), start, length);
  }

  /** Cuts a payload that is too long for one packet. */
  #split(from: number): void {
    const { writer } = this.#connection;
    const payload = Buffer.from(writer.buffer.subarray(from + headerBytes, writer.end));
    writer.end = from;
    let at = 0;
    let number = 0;
    let size = payloadBytesMax;
    while (size === payloadBytesMax) {
      size = Math.min(payloadBytesMax, payload.length - at);
      writer.raw(packetHeader(size, number++));
      writer.raw(payload.subarray(at, at + size));
      at += size;
    }
  }

  #prepare(statement: number): void {
    this.#next = statement;
    this.#isPreparing = true;
    this.#connection.writer.raw(commandOf(prepareCommand, this.#statements[statement]!.text));
  }

  /** While the connection opens: the next statement, or the end of it. */
  #prepareNext(): void {
    const next = this.#statements.findIndex(({ isLate }, index) => index > this.#next && !isLate);
    if (next >= 0) {
      this.#prepare(next);
      this.#connection.expect(noTicket);
      this.#connection.flush();
      return;
    }
    this.#isOpen = true;
    this.#connection.opened();
  }

  /** The statement is prepared, so the next one can be, or it can run. */
  #onStatement(prepared: PreparedStatement): void {
    this.#prepared[this.#next] = prepared;
    this.#preparing = undefined;
    this.#isPreparing = false;
    const ticket = this.#connection.takeTicket();
    if (!this.#isOpen) {
      this.#prepareNext();
      return;
    }
    this.execute(this.#next, ticket);
    this.#connection.expect(ticket);
    this.#connection.flush();
  }

  #takesBeginning(bytes: Buffer, start: number, end: number): boolean {
    const at = start + headerBytes;
    const size = bytes.readUIntLE(start, 3);
    const isRow = this.#isInRows && this.#packetsToSkip === 0 && at < end && bytes[at] !== errorPacket;
    if (!isRow || size <= endBytesMax || size === payloadBytesMax || this.#parts.length > 0) return false;
    if (this.#replies.isObserved(this.#connection.nextTicket)) return false;
    this.#rows++;
    return true;
  }

  #onFrame(bytes: Buffer, at: number, end: number): void {
    const size = end - at;
    if (size < payloadBytesMax && this.#parts.length === 0) {
      this.#onPayload(bytes, at, end);
      return;
    }
    this.#parts.push(Buffer.from(bytes.subarray(at, end)));
    if (size === payloadBytesMax) return;
    const whole = Buffer.concat(this.#parts);
    this.#parts = [];
    this.#onPayload(whole, 0, whole.length);
  }

  #onPayload(bytes: Buffer, at: number, end: number): void {
    const first = at < end ? bytes[at]! : okPacket;
    if (this.#packetsToSkip > 0) this.#onDefinition(bytes, end);
    else if (first === errorPacket) this.#onError(bytes, at + 1, end);
    else if (this.#isPreparing) this.#onPrepared(bytes, at, end);
    else if (this.#isInRows) {
      if (first === endPacket && end - at <= endBytesMax) this.#onEnd(bytes.readUInt16LE(at + 3));
      else this.#onRow(bytes, at);
    } else if (first === okPacket) {
      // How many rows it has changed, and the last id that it has drawn, stand before the status.
      const behind = behindNumber(bytes, behindNumber(bytes, at + 1));
      this.#onEnd(bytes.readUInt16LE(behind));
    } else if (first === fileRequest) {
      throw new Error('a statement asks for a file of the client, as LOAD DATA LOCAL does; rkv sends none');
    } else {
      this.#isInRows = true;
      this.#packetsToSkip = (first < 251 ? first : bytes.readUInt16LE(at + 1)) + 1;
    }
  }

  #onRow(bytes: Buffer, at: number): void {
    const ticket = this.#connection.nextTicket;
    if (this.#rows === 0 && this.#replies.isObserved(ticket)) {
      // Behind a zero byte and that of the columns that are null.
      const lengthAt = at + 2;
      const start = behindNumber(bytes, lengthAt);
      this.#replies.observe(ticket, bytes, start, start + numberAt(bytes, lengthAt));
    }
    this.#rows++;
  }

  #onEnd(status: number): void {
    this.#isInRows = false;
    // A procedure may give several results.
    if ((status & moreResultsStatus) !== 0) return;
    this.#isInTransaction = (status & inTransactionStatus) !== 0;
    this.#finish(undefined);
  }

  #finish(error: SqlError | undefined): void {
    const rows = this.#rows;
    this.#rows = 0;
    this.#isInRows = false;
    this.#replies.ended(this.#connection.takeTicket(), rows, error, this.#isInTransaction);
  }

  #onError(bytes: Buffer, at: number, end: number): void {
    const code = bytes.readUInt16LE(at);
    // '#' and an SQLSTATE, which are missing in errors from before the login.
    const hasState = bytes[at + 2] === 0x23;
    const state = hasState ? bytes.toString('latin1', at + 3, at + 8) : '';
    const message = bytes.toString('utf8', at + (hasState ? 8 : 2), end);
    const isIndefinite =
      state.startsWith('08') || indefiniteCodes.has(code) || /^(2|9)\d{3}$/.test(String(code));
    const error = { code: String(code), definite: !isIndefinite, message };
    if (!this.#isPreparing) this.#finish(error);
    else if (unpreparable.has(code) && this.#statements[this.#next]!.parameters.length === 0)
      this.#onStatement({ head: undefined, headBytes: 0, types: [] });
    else this.#refuse(error);
  }

  /** Before the run, a statement that cannot be prepared ends it; later, it is a failure. */
  #refuse(error: SqlError): void {
    if (this.#isOpen) {
      this.#isPreparing = false;
      this.#finish(error);
      return;
    }
    this.#replies.refused(this.#next, error.message);
    this.#connection.refuse(error.message);
  }

  /** The reply to a statement: its id, and the numbers of its columns and parameters, whose definitions follow. */
  #onPrepared(bytes: Buffer, at: number, end: number): void {
    if (bytes[at] !== okPacket || end - at < 12)
      throw new Error('a statement is answered with another packet');
    const columns = bytes.readUInt16LE(at + 5);
    const parametersLeft = bytes.readUInt16LE(at + 7);
    const { parameters } = this.#statements[this.#next]!;
    if (parametersLeft !== parameters.length) {
      const hint = 'inside of a text, write a quote twice';
      const message = `it has ${parametersLeft} parameters, and ${parameters.length} are drawn; ${hint}`;
      // What the server still defines would be taken for the next reply.
      if (this.#isOpen) throw new Error(message);
      this.#refuse({ code: 'refused', definite: true, message });
      return;
    }
    this.#preparing = { id: bytes.readUInt32LE(at + 1), types: [], parametersLeft };
    this.#packetsToSkip = (columns > 0 ? columns + 1 : 0) + (parametersLeft > 0 ? parametersLeft + 1 : 0);
    if (this.#packetsToSkip === 0) this.#onAllDefined();
  }

  /** Those of parameters come first. */
  #onDefinition(bytes: Buffer, end: number): void {
    this.#packetsToSkip--;
    const preparing = this.#preparing;
    if (preparing === undefined) return;
    if (preparing.parametersLeft > 0) {
      preparing.parametersLeft--;
      const { parameters } = this.#statements[this.#next]!;
      preparing.types.push(typeOf(bytes, end, parameters[preparing.types.length]!));
    }
    if (this.#packetsToSkip === 0) this.#onAllDefined();
  }

  #onAllDefined(): void {
    const { id, types } = this.#preparing!;
    this.#onStatement(preparedStatement(id, types));
  }
}

/** A number of one byte, or of the bytes behind it. */
function numberAt(bytes: Buffer, at: number): number {
  const first = bytes[at]!;
  if (first < 251) return first;
  if (first === 0xfc) return bytes.readUInt16LE(at + 1);
  return first === 0xfd ? bytes.readUIntLE(at + 1, 3) : Number(bytes.readBigUInt64LE(at + 1));
}

/** Behind a number of one byte or more. */
function behindNumber(bytes: Buffer, at: number): number {
  const first = bytes[at]!;
  if (first < 251) return at + 1;
  return at + (first === 0xfc ? 3 : first === 0xfd ? 4 : 9);
}

/**
 * How a parameter is sent, by the end of its definition: character set, length, type, flags and decimals. MariaDB knows no
 * types there, and compares a text with a number as the column needs it. A number would make it read all texts of a column.
 */
function typeOf(definition: Buffer, end: number, { isCount, isValue }: SqlParameter): number {
  const [charset, type] = [definition.readUInt16LE(end - 12), definition[end - 6]!];
  if (isCount || integerTypes.has(type)) return integerType;
  return isValue && charset === binaryCharset ? blobType : textType;
}

function preparedStatement(id: number, types: readonly number[]): PreparedStatement {
  const fixed = Buffer.alloc(headerBytes + 10);
  fixed[headerBytes] = executeCommand;
  fixed.writeUInt32LE(id, headerBytes + 1);
  // Without a cursor, and once.
  fixed.writeUInt32LE(1, headerBytes + 6);
  // No parameter is null, and each has its type here.
  const nulls = Buffer.alloc(Math.ceil(types.length / 8));
  const typed = types.length === 0 ? [] : [nulls, Buffer.from([1, ...types.flatMap((type) => [type, 0])])];
  const head = Buffer.concat([fixed, ...typed]);
  return {
    head: new TextHead(head.toString('latin1'), '', false).words(0),
    headBytes: head.length - headerBytes,
    types,
  };
}

function packetHeader(payloadBytes: number, number: number): Buffer {
  const header = Buffer.alloc(headerBytes);
  header.writeUIntLE(payloadBytes, 0, 3);
  header[3] = number & 255;
  return header;
}

function commandOf(command: number, text: string): Buffer {
  const body = Buffer.from(text);
  return Buffer.concat([packetHeader(body.length + 1, 0), Buffer.from([command]), body]);
}
