export { parseStoreSpec } from '../config/plan-store.js';
