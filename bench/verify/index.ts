/** Verification: self-identifying values, the history of reads and writes, and the checks on it. */
export { type CheckOptions, checkHistory } from './check-history.js';
export { guaranteeChecks } from './guarantee-checks.js';
export {
  earlierValueId,
  foreignValueId,
  History,
  type HistoryOperation,
  isEarlierValue,
  kindDelete,
  kindPut,
  kindRead,
  namedDeleteId,
  revisionId,
  sawNothing,
  sequencesMax,
  valueId,
} from './history.js';
export {
  type Checksum,
  hashKey,
  headerBytes,
  KeyNames,
  runNumber,
  ValueCodec,
  type ValueMistake,
  type ValueScope,
} from './value-codec.js';
export {
  type CheckedHistory,
  type Expectation,
  expectations,
  type Staleness,
  type Violation,
  type ViolationKind,
  ViolationList,
  violationKinds,
  violationsOf,
} from './verification.js';
