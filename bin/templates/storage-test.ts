// Run it with: rkv test storage.test.ts
import test from 'node:test';
import { storageConformance } from '../../server/index.js';
import storage from './storage.js';

storageConformance(storage, test);
