import fc from 'fast-check';
import { expect, test } from 'vitest';
import { ConnectionLoans, idleConnections } from './connection-loans.js';

test('no two workers have the same connection, and each gets the one that was announced', () => {
  const workers = 5;
  const request = fc.record({ ticket: fc.nat(workers - 1), node: fc.nat(2) });
  fc.assert(
    fc.property(fc.array(request, { maxLength: 200, size: 'max' }), (requests) => {
      const nodes = [0, 1, 2].map(() => idleConnections(workers));
      const loans = new ConnectionLoans(workers);
      const held = new Map<number, string>();
      for (const { ticket, node } of requests) {
        const announced = loans.peek(nodes[node]!, ticket);
        expect(loans.borrow(nodes[node]!, ticket)).toBe(announced);
        expect(announced).toBeLessThan(workers);
        held.set(ticket, `${node}:${announced}`);
        expect(new Set(held.values()).size).toBe(held.size);
      }
    }),
    { seed: 1 },
  );
});

test('a worker keeps its connection on the same node, and the next one gets what was returned last', () => {
  const [a, b] = [idleConnections(3), idleConnections(3)];
  const loans = new ConnectionLoans(3);
  expect([loans.borrow(a, 0), loans.borrow(a, 1), loans.borrow(a, 0)]).toEqual([0, 1, 0]);
  loans.borrow(b, 0);
  expect(loans.borrow(a, 2)).toBe(0);
});
