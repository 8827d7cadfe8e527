export { parseStoreSpec, type StoreSpec } from '../config/plan-store.js';
