import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { afterAll, beforeAll } from 'vitest';
import { storageConformance } from '../../testing/storage-conformance.js';
import { openDurableStore } from './durable-store.js';
import type { DurableStore } from './store-options.js';

const directory = mkdtempSync(join(tmpdir(), 'rkv-storage-'));
let store: DurableStore;
let position = 0;

beforeAll(async () => {
  store = await openDurableStore({
    directory,
    nodeId: 'node-1',
    durability: { kind: 'os' },
    // Frequent enough that tests see records in the table, in the overlay, and mid-checkpoint.
    limits: { checkpointBytes: 64 * 1024, checkpointMs: 5, segmentBytes: 256 * 1024 },
  });
});

afterAll(async () => {
  await store.close();
  rmSync(directory, { recursive: true });
});

storageConformance(
  'durable storage',
  () => store.storageOf(position++),
  () => setTimeout(1),
);
