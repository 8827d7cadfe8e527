import { defineConfig } from 'vitest/config';
import { LongestFirst } from './.ci/longest-first.ts';

const rooms = '{server,bench,drivers,charts,results,platform,bin,.ci}';
/** What starts servers. */
const endToEnd = [`${rooms}/**/*.e2e.test.ts`];
/** What replaces parts of the product, or looks at V8's own state; each file has a process of its own. */
const isolated = ['server/testing/simulation/**/*.test.ts', 'server/coordinator/small-integers.test.ts'];
/** What looks at latencies, and has the machine to itself before all others. */
const alone = ['bench/run/stall.e2e.test.ts'];
const left = ['dist/**', 'node_modules/**'];

export default defineConfig({
  test: {
    reporters: ['default', './.ci/closing-line.ts'],
    sequence: { sequencer: LongestFirst },
    // For two cores: most end-to-end tests wait for half of their time.
    maxWorkers: 3,
    // Room for young objects, and less inlining of code that is never hot (scheduler.ts has the reason): simulated clusters
    // take a third less of the processors, the unit tests a tenth.
    execArgv: ['--min-semi-space-size=16', '--max-inlined-bytecode-size-cumulative=300'],
    // Tests reach no server with a real certificate, and each of the processes that they start would parse all of them.
    env: { NODE_EXTRA_CA_CERTS: '' },
    testTimeout: 180_000,
    hookTimeout: 120_000,
    projects: [
      { extends: true, test: { name: 'alone', include: alone, sequence: { groupOrder: 0 } } },
      {
        extends: true,
        test: { name: 'isolated', include: isolated, exclude: left, sequence: { groupOrder: 1 } },
      },
      {
        extends: true,
        test: {
          name: 'e2e',
          include: endToEnd,
          exclude: [...left, ...alone, ...isolated],
          isolate: false,
          sequence: { groupOrder: 1 },
        },
      },
      {
        extends: true,
        // These keep nothing in their modules, and to load those anew for each file took a third of the time.
        test: {
          name: 'unit',
          include: [`${rooms}/**/*.test.ts`],
          exclude: [...left, ...endToEnd, ...isolated],
          isolate: false,
          sequence: { groupOrder: 1 },
        },
      },
    ],
  },
});
