// Runs the locally installed Chromium headless, for tests of the live page and the report.
import { spawnSync } from 'node:child_process';
import { type Browser, chromium, type Page } from 'playwright-core';
import { missingUnless } from './stores.js';

const program = ['chromium', 'chromium-browser', 'google-chrome'].find(
  (name) => spawnSync(name, ['--version'], { stdio: 'ignore' }).status === 0,
);

export const hasBrowser = missingUnless(program !== undefined, 'chromium') === undefined;

/** Launches a browser, calls `use`, and always closes the browser afterwards. */
export async function withBrowser(use: (browser: Browser) => Promise<void>): Promise<void> {
  const path = spawnSync('which', [program!], { encoding: 'utf8' }).stdout.trim();
  const browser = await chromium.launch({ executablePath: path, args: ['--no-sandbox'] });
  try {
    await use(browser);
  } finally {
    await browser.close();
  }
}

/** Opens a page and collects its uncaught script errors. */
export async function newPage(
  browser: Browser,
  options: Parameters<Browser['newPage']>[0] = {},
): Promise<{ page: Page; errors: string[] }> {
  const page = await browser.newPage(options);
  page.setDefaultTimeout(60_000);
  const errors: string[] = [];
  page.on('pageerror', (error) => errors.push(error.message));
  return { page, errors };
}
