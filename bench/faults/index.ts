/** Fault injection during a run, and the measurement of its effect on the load. */
export {
  type FaultEffect,
  type FaultSpan,
  faultEffect,
} from './fault-effect.js';
export {
  type ClusterFault,
  faultKinds,
  needOwnNetwork,
  nodeText,
  type PlannedFault,
  parseFaultText,
} from './planned-fault.js';
export { recoveryChecks } from './recovery-checks.js';
export { SliceCounts, SliceTimeline, sliceMs } from './slice-timeline.js';
