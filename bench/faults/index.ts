/** Fault injection during a run, and the measurement of its effect on the load. */

export {
  type ClusterFault,
  faultKinds,
  needOwnNetwork,
  type PlannedFault,
  parseFaultText,
} from './planned-fault.js';

export { SliceCounts, SliceTimeline } from './slice-timeline.js';
