// The built-in suite for every driver. It needs only get, put and delete.
import type { BuiltInSuite } from './built-in-suite.js';

const reads = { operations: [['get', 1]], preload: true };
const updates = { operations: [['put', 1]], preload: true };
const inserts = { operations: [['put', 1]], keyGenerator: 'insert_sequence:1' };
/** Deletes alone would empty the store, and sooner on the faster side. */
const deletes = { operations: [{ name: 'put_delete', weight: 1, steps: ['put', 'delete'] }] };
const absent = { outcomes: { missing: 'ok' } };

const large = { valueGenerator: 'fixed_bin:16384', keyGenerator: 'uniform_int:200' };
const hot = { keyGenerator: 'uniform_int:1' };
const spread = { keyGenerator: 'uniform_int:20000' };
const mixed = {
  operations: [
    ['get', 4],
    ['put', 1],
  ],
  preload: true,
};

export const kvSuite: BuiltInSuite = {
  workers: 8,
  keyGenerator: 'uniform_int:1000',
  valueGenerator: 'fixed_bin:100',
  loads: {
    'read-hot': { ...reads, ...hot },
    'read-spread': { ...reads, ...spread },
    'read-large': { ...reads, ...large },
    'read-missing': { operations: [['get', 1]], ...absent },
    insert: inserts,
    update: updates,
    'update-hot': { ...updates, ...hot },
    'update-large': { ...updates, ...large },
    'insert-delete': { ...deletes, ...absent },
    'insert-delete-large': { ...deletes, ...absent, ...large },
    'delete-missing': { operations: [['delete', 1]], ...absent },
    'mixed-1-worker': { ...mixed, workers: 1 },
    'mixed-64-workers': { ...mixed, workers: 64 },
  },
};
