/** Searches for the highest rate that meets an SLO. */
export { type Capacity, capacityOf } from './capacity.js';
export { nextStep, type SearchSettings } from './next-step.js';
export { runSearch, type SearchReport, trialMs } from './run-search.js';
export { searchText, trialLine } from './search-text.js';
export type { Trial } from './trial.js';
