// The memory driver: a Map that the workers of a load thread share. It uses only the promise-based driver interface, so it
// measures the cost of that interface.
import { defineDriver, type Outcome } from '../bench/driver.js';

const store = new Map<number | string, Buffer>();

export const memoryDriver = defineDriver({
  name: 'memory',
  description: 'a Map inside the load generator',
  forgetsAtClose: true,
  operations: ['get', 'put', 'delete', 'get_own_puts'],
  open: (_workerId, { ownPuts }) => ({
    run(operation, drawKey, drawValue) {
      const drawn = drawKey();
      const key = typeof drawn === 'number' ? drawn : drawn.toString('latin1');
      switch (operation) {
        case 'get':
          return found(store.get(key));
        case 'put':
          store.set(key, Buffer.from(drawValue()));
          if (typeof key === 'number') ownPuts.add(key);
          return { kind: 'ok' };
        case 'delete':
          store.delete(key);
          return { kind: 'ok' };
        case 'get_own_puts': {
          const own = ownPuts.pick();
          if (own === undefined) return { kind: 'silent' };
          const value = store.get(own);
          return value === undefined
            ? { kind: 'failed', code: 'own_put_missing', definite: true }
            : { kind: 'ok', value };
        }
        default:
          throw new Error(`driver memory does not implement operation "${operation}"`);
      }
    },
  }),
});

function found(value: Buffer | undefined): Outcome {
  return value === undefined ? { kind: 'missing' } : { kind: 'ok', value };
}
