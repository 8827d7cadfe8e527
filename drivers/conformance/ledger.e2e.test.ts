// Shows that the ledger test passes a correct driver and catches each kind of incorrect one.
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Driver, Outcome } from '../../bench/config/driver.js';
import { driverLedger, ledgerProblems, runLedger } from './ledger.js';

const counts = { applied: 0, requests: 0 };
const server = createServer(({ method }, response) => {
  if (method === 'PUT') {
    counts.requests++;
    counts.applied++;
  }
  response.end();
});
beforeAll(() => once(server.listen(0, '127.0.0.1'), 'listening'));
afterAll(() => void server.close());

const options = {
  endpoint: () => ({ host: '127.0.0.1', port: (server.address() as AddressInfo).port }),
  count: () => ({ ...counts }),
};

/** A driver for the server above. `distort` decides how often a request is sent and what is reported. */
function driverThat(distort: (send: () => Promise<Outcome>) => Promise<Outcome>): Driver {
  return {
    name: 'counter',
    operations: ['get', 'put'],
    open: (_workerId, { endpoints }) => ({
      run: (operation) =>
        distort(
          () =>
            new Promise((resolve) => {
              request({ ...endpoints[0], method: operation.toUpperCase() }, (response) => {
                response.resume();
                resolve({ kind: 'ok' });
              })
                .on('error', () => resolve({ kind: 'failed', code: 'lost' }))
                .end();
            }),
        ),
    }),
  };
}

driverLedger(
  'a correct driver',
  driverThat((send) => send()),
  options,
);

test.each<[string, Parameters<typeof driverThat>[0], string]>([
  [
    'calls a lost connection a definite failure',
    async (send) => {
      const outcome = await send();
      return outcome.kind === 'failed' ? { ...outcome, definite: true } : outcome;
    },
    'more writes were applied than rkv reported as successful or unknown',
  ],
  [
    'reports success without a reply',
    (send) => send().then(() => ({ kind: 'ok' })),
    'acknowledged writes were not applied',
  ],
  [
    'retries without reporting it',
    async (send) => {
      for (;;) if ((await send()).kind === 'ok') return { kind: 'ok' };
    },
    'the store received requests that rkv did not report',
  ],
])('the ledger catches a driver that %s', async (_title, distort, problem) => {
  const scenario = { cuts: true };
  expect(ledgerProblems(await runLedger(driverThat(distort), options, scenario), scenario)).toContain(
    problem,
  );
});
