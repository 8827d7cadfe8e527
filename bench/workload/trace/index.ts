export {
  integerKeyMax,
  isRecording,
  parseRecording,
  type RecordedChunk,
  type RecordedOperation,
  RecordingWriter,
  recordingHead,
} from './recording.js';
export { isRedisMonitor, parseRedisMonitor } from './redis-monitor.js';
export { checkEntryCount, keyStart, type Trace, TraceError, traceEntriesMax } from './trace.js';
export { TraceCommandSlots } from './trace-commands.js';
export { parseTraceCsv, traceCsvHeader, traceCsvLines } from './trace-csv.js';
export { withExpiryCommands } from './trace-expiry.js';
export { hitRatios, preloadOf } from './trace-preload.js';
export { isTwitterTrace, parseTwitterTrace } from './twitter-trace.js';
