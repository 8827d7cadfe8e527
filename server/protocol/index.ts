/** Wire formats: RESP for clients, and framed messages between nodes. */
export {
  type CommandLimits,
  CommandReader,
  commandLimitsDefault,
  type HeldCommand,
  readCommand,
  readError,
  readNothing,
  readTooLong,
} from './command-reader.js';
export { FrameReader, frameBad, frameFound, frameIncomplete } from './frame-reader.js';
export {
  type Checksum,
  FrameWriter,
  frameBodyBytesMax,
  frameHeaderBytes,
  noRequest,
  type RequestRef,
} from './frame-writer.js';
export {
  flagBusy,
  flagCostly,
  flagCounts,
  flagDiskFull,
  flagExisted,
  flagExpires,
  flagFailed,
  flagHeard,
  flagMissing,
  flagMixed,
  flagPattern,
  flagTombstone,
  flagUncertain,
  flagVersionOnly,
  type Hello,
  LinkMessage,
  linkProtocolOldest,
  linkProtocolVersion,
  malformed,
  messageKind,
  RangeFields,
  textBytesMax,
} from './link-message.js';
export { ReplyWriter } from './reply-writer.js';
export { unknownWord, WordTable } from './word-table.js';
