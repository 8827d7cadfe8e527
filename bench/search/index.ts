/** Searches for the highest rate that meets an SLO. */

export type { SearchReport } from './run-search.js';
