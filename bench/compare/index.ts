/** Compares runs: effects with confidence intervals, a stated false positive rate, and one conclusion. */
export { compareFolders } from './compare-folders.js';
export type { Comparison } from './comparison.js';
