/** Keyspace scans: pages and counts of keys over the whole ring. */
export { type CoverageConsumer, CoverageReads, type CoverageReadsOptions } from './coverage-read.js';
export { GlobPattern, match, noMatch, tooCostly } from './glob-pattern.js';
export {
  type CoverageLimits,
  coverageLimitsDefault,
  decodeEntries,
  encodeEntries,
  mergePages,
  type Page,
  type PageEntry,
  type RangeCount,
  type RangeReply,
  type RangeRequest,
} from './page.js';
export { RangeServer, type RangeServerOptions } from './range-server.js';
