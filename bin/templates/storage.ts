// A custom storage engine that keeps each partition in a Map.
import { defineStorage } from '../../server/index.js';

export default defineStorage<Map<string, Uint8Array>>({
  init: () => new Map(),
  get: (map, key) => map.get(key),
  put: (map, key, bytes) => void map.set(key, bytes),
  delete: (map, key) => void map.delete(key),
  isEmpty: (map) => map.size === 0,
  reduce: (map, visit, initial) => {
    let accumulator = initial;
    for (const entry of map) accumulator = visit(entry, accumulator);
    return accumulator;
  },
  dispose: (map) => map.clear(),
});
