import { expect, onTestFinished, test, vi } from 'vitest';
import type { TicketedContext } from '../bench/driver.js';
import { type SqlStore, tableDriver } from './table-driver.js';

test('a database that never creates the table is given up', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  // Store and context have only what the driver uses before it creates the table, hence the casts.
  const store: Partial<SqlStore> = {
    createTable: () => new Promise(() => {}),
    statements: () => ({ get: ['SELECT 1'] }),
    queries: { parameter: () => '?' } as unknown as SqlStore['queries'],
  };
  const driver = tableDriver({ name: 'locked', store: async () => store as SqlStore });
  const context = {
    workers: 1,
    slots: [],
    operations: [{ name: 'get', kind: 'get' }],
    options: { endpoints: [{ host: '127.0.0.1', port: 1 }], timeoutMs: 40_000 },
  } as unknown as TicketedContext;
  await Promise.all([
    expect(driver.openTicketed!(context)).rejects.toThrow(
      /no reply within 40 s; check .* nothing locks the table/,
    ),
    vi.advanceTimersByTimeAsync(40_000),
  ]);
});
