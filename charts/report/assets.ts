// Reads the report's style sheet and script, which the build bundles from charts/page/. When rkv runs from
// its sources, they come from dist/.
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ReportAssets } from './report.js';

const scriptName = 'report-page.js';

export async function readReportAssets(): Promise<ReportAssets> {
  const beside = fileURLToPath(new URL('../page/', import.meta.url));
  const built = (): string =>
    join(dirname(createRequire(import.meta.url).resolve('rkv/package.json')), 'dist', 'charts', 'page');
  const folder = existsSync(join(beside, scriptName)) ? beside : built();
  const [style, script] = await Promise.all(
    ['report.css', scriptName].map((name) => readFile(join(folder, name), 'utf8')),
  );
  return { style: style!, script: script! };
}
