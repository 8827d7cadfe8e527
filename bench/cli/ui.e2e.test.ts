// The page of stored runs in a real browser.
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { hasBrowser, newPage, withBrowser } from '../testing/browser.js';
import { runRkv, startRkv, until, withFolder } from '../testing/run-rkv.js';

describe.skipIf(!hasBrowser)('rkv ui', () => {
  test('lists runs, filters them, shows one, and compares two', async () => {
    await withFolder(async (folder) => {
      for (const name of ['before', 'after', 'other']) {
        const words = ['--driver', 'null', '--duration', '300ms', '--report-interval', '50ms'];
        const charts = name === 'other' ? [] : ['--no-charts'];
        expect((await runRkv(['bench', 'run', ...words, ...charts, '--name', name], folder)).code).toBe(0);
      }
      const ui = startRkv(['ui'], folder);
      const address = await until('the address', () => /http:\S+/.exec(ui.output().stdout)?.[0]);
      await withBrowser(async (browser) => {
        const { page, errors } = await newPage(browser);
        await page.goto(address);
        const rows = page.locator('tbody tr');
        await rows.nth(2).waitFor();
        await page.getByRole('searchbox').fill('other');
        await expect.poll(() => rows.count()).toBe(1);
        await page.getByRole('link', { name: 'other' }).click();
        await page.getByRole('heading', { name: 'other' }).waitFor();
        await page.getByRole('link', { name: 'Report' }).click();
        // Its own script runs here, too.
        await page.locator('.report .panel canvas').first().waitFor();
        await page.goBack();
        await page.goBack();
        await page.getByRole('checkbox', { name: 'Compare before' }).check();
        await page.getByRole('checkbox', { name: 'Compare after' }).check();
        await page.getByRole('button', { name: 'Compare' }).click();
        await page.getByText(/95 ?% interval/).waitFor();
        expect(errors).toEqual([]);
      });
      ui.child.kill('SIGINT');
      expect((await ui.ended).code).toBe(0);
    });
  });
});

describe.skipIf(!hasBrowser)('the pages of rkv ui', () => {
  test('show the p99 and the conclusion that results.json has', async () => {
    await withFolder(async (folder) => {
      // One operation in 500 is slow, so the p99 of the run differs from that of its slowest operation.
      const run = "(name) => ({ kind: 'ok', elapsedUs: name === 'put' ? 500000 : 1000 })";
      await writeFile(
        join(folder, 'fixed.mjs'),
        `export default { name: 'fixed', open: () => ({ run: ${run} }) };`,
      );
      const load = ['--driver', './fixed.mjs', '--operations', 'get=499,put=1', '--order', 'even'];
      const limits = [
        '--max-operations',
        '5000',
        '--threshold',
        'max < 100ms',
        '--name',
        'mixed',
        '--no-charts',
      ];
      expect((await runRkv(['bench', 'run', ...load, ...limits], folder)).code).toBe(4);
      const { conclusion } = JSON.parse(await readFile(join(folder, 'results/current/results.json'), 'utf8'));
      const ui = startRkv(['ui'], folder);
      const address = await until('the address', () => /http:\S+/.exec(ui.output().stdout)?.[0]);
      await withBrowser(async (browser) => {
        const { page } = await newPage(browser);
        await page.goto(address);
        expect(await page.locator('td.failed').textContent()).toBe(conclusion.headline);
        expect(await page.locator('td').allTextContents()).toContain('1 ms');
        await page.getByRole('link', { name: 'mixed' }).click();
        expect(await page.locator('.conclusion.failed').textContent()).toBe(conclusion.headline);
        expect(await page.locator('header dd').allTextContents()).toContain('1 ms');
      });
      ui.child.kill('SIGINT');
      await ui.ended;
    });
  });
});

test('rkv ui reports a missing folder', async () => {
  await withFolder(async (folder) => {
    const { code, stderr } = await runRkv(['ui', 'nowhere'], folder);
    expect(code).toBe(3);
    expect(stderr).toContain('there is no folder "nowhere"');
  });
});
