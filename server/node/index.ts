/** A node, assembled from components that do no I/O themselves. */

export { freshClusterId } from './cluster-membership.js';
export { clockReservation } from './node-disk.js';
export { RkvNode } from './rkv-node.js';
