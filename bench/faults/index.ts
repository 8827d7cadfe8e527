/** Fault injection during a run, and the measurement of its effect on the load. */

export { parseFaultText } from './parse-fault.js';
export {
  type ClusterFault,
  faultKinds,
  faultsMax,
  needOwnNetwork,
  type PlannedFault,
  randomKinds,
} from './planned-fault.js';

export { SampleCounts } from './sample-timeline.js';
