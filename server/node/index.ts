/** A node assembled from the pure components, and the environment that it needs. */

export { freshClusterId } from './cluster-membership.js';
export { clockReservation } from './node-disk.js';
export { RkvNode } from './rkv-node.js';
