// Reads histograms.hlog with HdrHistogram's own log processor (Debian package libhdrhistogram-java).
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runRkv, withFolder } from '../../testing/run-rkv.js';
import { missingProgram } from '../../testing/stores.js';

const jar = '/usr/share/java/hdrhistogram.jar';
const missing =
  missingProgram('java', '-version') ??
  (existsSync(jar) ? undefined : 'libhdrhistogram-java is not installed');

test.skipIf(missing !== undefined)(
  `HistogramLogProcessor finds the percentiles of the run${missing === undefined ? '' : ` (skipped: ${missing})`}`,
  async () => {
    await withFolder(async (folder) => {
      const load = ['--driver', 'memory', '--rate', '2000', '--duration', '1s', '--report-interval', '200ms'];
      await runRkv(['bench', 'run', ...load, '--no-charts', '--quiet', '--results', folder]);
      const run = join(folder, 'current');
      const rows = rowsOf(await readFile(join(run, 'percentiles.csv'), 'utf8'))
        .filter(([operation, time]) => operation === 'put' && time === 'response')
        .map(([, , percentile, latencyUs, samples]) => [percentile, latencyUs, samples].map(Number));
      // Skips the minimum and maximum, which rkv records exactly and HdrHistogram rounds.
      const ours = rows.slice(1, -1);
      const flags = ['-i', join(run, 'histograms.hlog'), '-tag', 'put', '-csv', '-outputValueUnitRatio', '1'];
      const { stdout } = spawnSync('java', ['-cp', jar, 'org.HdrHistogram.HistogramLogProcessor', ...flags], {
        encoding: 'utf8',
      });
      const theirs = rowsOf(stdout)
        .map((row) => row.map(Number))
        .map(([latencyUs, share, samples]) => [share! * 100, latencyUs, samples]);
      expect(ours.length).toBeGreaterThan(20);
      for (const row of ours) {
        const same = theirs.find(([percentile]) => Math.abs(percentile! - row[0]!) < 1e-6);
        expect(same?.slice(1), `percentile ${row[0]}`).toEqual(row.slice(1));
      }
    });
  },
);

function rowsOf(csv: string): string[][] {
  return csv.split('\n').map((line) => line.split(','));
}
