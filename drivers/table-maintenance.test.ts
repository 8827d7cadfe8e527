import { expect, onTestFinished, test, vi } from 'vitest';
import { type TableClient, type TableQueries, tableMaintenance } from './table-maintenance.js';

const queries: TableQueries = {
  ...{ place: 'table t', exists: 'exists', count: 'count', key: 'key' },
  find: () => 'find',
  deleteSome: () => 'delete',
  parameter: () => '?',
};

test.each(['exists', 'delete'])('a server that never replies to %s is given up', async (unanswered) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let isClosed = false;
  const client: TableClient = {
    query: async (text) =>
      text === unanswered ? new Promise(() => {}) : { rows: [{ found: 't' }], changed: 0 },
    close: () => {
      isClosed = true;
    },
  };
  const deleting = tableMaintenance(async () => [client], queries, 1000).then((table) =>
    table.deleteKeys!(Buffer.from('a')).finally(table.close),
  );
  await Promise.all([
    expect(deleting).rejects.toThrow(/no reply within 30 s/),
    vi.advanceTimersByTimeAsync(30_000),
  ]);
  expect(isClosed).toBe(true);
});
