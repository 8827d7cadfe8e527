/** Anti-entropy: the vnodes' Merkle trees, and how replicas compare them. */

export type { TreeExchangeReport } from './tree-exchange.js';
