/** Verification: self-identifying values, the history of reads and writes, and the checks on it. */

export { checkHistory } from './check-history.js';
export { checkRegister } from './check-register.js';
export { Counters } from './counters.js';
export { describeViolations } from './describe-violations.js';
export { guaranteeChecks, historyNotes } from './guarantee-checks.js';
export {
  corruptValueId,
  earlierValueId,
  foreignValueId,
  History,
  type HistoryOperation,
  isEarlierValue,
  isNothing,
  kindCas,
  kindDelete,
  kindMismatch,
  kindPut,
  kindRead,
  namedDeleteId,
  preloadSequenceFirst,
  revisionId,
  sawNothing,
  valueId,
  valueName,
  writeOnceSequenceFirst,
} from './history.js';
export { clientName, corruptReadProof } from './proof.js';
export {
  type RegisterOperation,
  searchStepsMax,
  stepsPerOperation,
  undecidedKeysMax,
} from './search-order.js';
export {
  hashKey,
  headerBytes,
  KeyNames,
  parseCounter,
  runNumber,
  ValueCodec,
  type ValueDefect,
  type ValueScope,
} from './value-codec.js';
export {
  type Expectation,
  expectations,
  type Staleness,
  type Violation,
  type ViolationKind,
  ViolationList,
  violationsOf,
} from './verification.js';
