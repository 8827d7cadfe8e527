// A store that stands still, in the percentiles of an open loop. vitest.config.ts lets this file run alone, since what
// others do meanwhile would be in the latencies.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { type Results, resultsSchema } from '../../results/schema.js';
import { startRkv, until, withFolder } from '../testing/run-rkv.js';
import { redisMissing, startRedis } from '../testing/stores.js';

describe('a store that stands still for a tenth of the run', () => {
  // The truth of 200/s over 10 s: those due in the stall wait for the rest of it, evenly from 1 s down to 0, so a
  // twentieth of all waits for more than 0.5 s and a hundredth for more than 0.9 s. `npm run perf` has it with 20 s.
  // The rate is low, since the time to send the backlog adds to that: at 1000/s, 20 to 35 ms on a slow machine.
  const attemptsMax = 2;

  test.skipIf(redisMissing !== undefined)(
    `shows in the percentiles as long as it was${redisMissing === undefined ? '' : ` (skipped: ${redisMissing})`}`,
    async (context) => {
      // A machine that does other work only adds to latencies. So they are never below the truth; and that they are not
      // above it can be seen where the generator was on time and the store answered at once.
      let disturbed = '';
      for (let attempt = 1; attempt <= attemptsMax; attempt++) {
        const { generator, total } = await freeze();
        const { p50, p95, p99 } = total.responseTimeMs!;
        const seen = `p50 ${p50}, p95 ${p95}, p99 ${p99}`;
        expect(total.ok).toBe(2000);
        expect(p95, seen).toBeGreaterThan(475);
        expect(p99, seen).toBeGreaterThan(873);
        expect(total.serviceTimeMs!.p95).toBeLessThan(250);
        const lagMs = generator.scheduleLagMs!.p99;
        const serviceMs = total.serviceTimeMs!.p95;
        if (lagMs <= 1 && serviceMs <= 1) {
          expect(p50, seen).toBeLessThan(2);
          expect(p95, seen).toBeLessThan(525);
          expect(p99, seen).toBeLessThan(927);
          return;
        }
        disturbed = `schedule lag p99 ${lagMs} ms, service time p95 ${serviceMs} ms; ${seen}`;
      }
      context.skip(`the machine was too busy to see the upper bounds (${disturbed})`);
    },
    120_000,
  );

  /** Runs the load, and stops the store at 4 s for 1 s. */
  async function freeze(): Promise<Results> {
    const redis = await startRedis();
    try {
      return await withFolder(async (folder) => {
        const load = [
          '--driver',
          'redis',
          '--endpoint',
          `127.0.0.1:${redis.port}`,
          '--rate',
          '200',
          '--workers',
          '10',
        ];
        const flags = [
          ...load,
          '--warm-up',
          '2s',
          '--duration',
          '10s',
          '--no-charts',
          '--quiet',
          '--results',
          join(folder, 'out'),
        ];
        const run = startRkv(['bench', 'run', ...flags], folder);
        const written = join(folder, 'out', 'current', 'summary.csv');
        await untilRows(written, 4);
        redis.freeze(1000);
        const { code } = await run.ended;
        expect(code).toBe(0);
        const text = await readFile(join(folder, 'out', 'current', 'results.json'), 'utf8');
        return resultsSchema.parse(JSON.parse(text));
      });
    } finally {
      await redis.stop();
    }
  }
});

async function untilRows(path: string, count: number): Promise<void> {
  let text = '';
  await until(`${count} rows`, () => {
    readFile(path, 'utf8').then(
      (read) => {
        text = read;
      },
      () => {},
    );
    return text.split('\n').length > count + 1;
  });
}
