/**
 * Runs multi-key commands, such as a DEL or MGET of a million keys, in slices so that other clients are
 * served in between. The client's next command waits until this one has finished.
 */
import type { ByteRange } from '../byte-range.js';
import type { ClientSession } from './client-session.js';

/**
 * A command's arguments. They are either still in the client's `CommandReader` or detached by `takeCommand`.
 */
export interface CommandArguments {
  readonly count: number;
  argument(number: number, out: ByteRange): void;
}

/** Maximum number of requests per slice. With small values, that is less than a millisecond of work. */
const sliceRequestsMax = 512;
/** A slice also ends after copying this many bytes of values. */
const sliceBytesMax = 1024 * 1024;
/** Maximum number of in-flight requests per command. */
const waitingMax = 4096;

interface ManyRequests {
  /** The position in the client's `ReplyQueue` of the one reply that combines the results of all requests. */
  readonly ticket: number;
  /** The number of arguments from one key to the next. */
  readonly step: number;
  /** Sends the request for the key in the argument with index `number`. */
  readonly request: (command: CommandArguments, number: number) => void;
}

/** Sends all requests for the client's current command, starting with the first slice immediately. */
export function requestMany(client: ClientSession, { ticket, step, request }: ManyRequests): void {
  const { replies, reader } = client;
  const { count } = reader;
  let next = 1;
  const runSlice = (command: CommandArguments) => {
    const end = Math.min(next + sliceRequestsMax * step, count);
    const bytesMax = replies.waitingBytes + sliceBytesMax;
    for (; next < end && replies.waitingBytes < bytesMax; next += step) request(command, next);
  };
  runSlice(reader);
  if (next >= count) return;
  const command = reader.takeCommand();
  client.isExclusive = true;
  client.work = () => {
    const notMade = (count - next) / step;
    if (replies.partsLeft(ticket) - notMade >= waitingMax) return false;
    runSlice(command);
    if (next < count) return true;
    client.work = undefined;
    client.isExclusive = false;
    return false;
  };
}
