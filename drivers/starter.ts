// The driver that `rkv new driver` copies.
import type { Driver } from '../bench/config/driver.js'; // in your own file: from 'rkv'

// Replace this Map with your store. All sessions must see the same data.
const store = new Map<string, Buffer>();

export default {
  name: 'starter',
  operations: ['get', 'put', 'delete', 'get_own_puts'],
  // This runs once for each worker. To reach a server, connect to one of `options.endpoints` here.
  open: (_workerId, options) => ({
    // This may be async. An exception counts as a failed operation.
    run(operation, drawKey, drawValue) {
      const drawn = operation === 'get_own_puts' ? options.ownPuts.pick() : drawKey();
      if (drawn === undefined) return { kind: 'silent' }; // Nothing was put yet, so this is not counted.
      // A key is a number or any bytes, which latin1 keeps apart and UTF-8 does not.
      const key = typeof drawn === 'number' ? String(drawn) : drawn.toString('latin1');
      switch (operation) {
        case 'get':
        case 'get_own_puts': {
          const value = store.get(key);
          return value === undefined ? { kind: 'missing' } : { kind: 'ok', value };
        }
        case 'put':
          store.set(key, Buffer.from(drawValue())); // rkv reuses the buffer, so keep a copy.
          if (typeof drawn === 'number') options.ownPuts.add(drawn);
          return { kind: 'ok' };
        case 'delete':
          store.delete(key);
          return { kind: 'ok' };
        default:
          throw new Error(`unknown operation ${operation}`);
      }
    },
  }),
} satisfies Driver;
