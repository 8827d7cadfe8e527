// Writes the checks of a command as JUnit XML, with one test case per check. A check that failed or is
// inconclusive is reported as a failure if it is required, and as skipped otherwise.
import { existsSync } from 'node:fs';
import { open, rm, writeFile } from 'node:fs/promises';
import { RkvError } from '../../../platform/rkv-error.js';
import { type Check, type Conclusion, notableChecks } from '../../../results/checks.js';
import { oneLine } from '../../../results/format.js';

export interface JunitSuite {
  name: string;
  id: string;
  /** ISO 8601. */
  startedAt: string;
  seconds: number;
  conclusion: Conclusion;
}

/**
 * Checks before a long run that the file can be written. A file that is created for this check is removed
 * again.
 */
export async function checkJunit(path: string): Promise<void> {
  const isThere = existsSync(path);
  const file = await open(path, 'a').catch((error: Error) => refuse(path, error));
  await file.close();
  if (!isThere) await rm(path);
}

export async function writeJunit(path: string, suite: JunitSuite): Promise<void> {
  await writeFile(path, junitXml(suite)).catch((error: Error) => refuse(path, error));
}

function refuse(path: string, { message }: Error): never {
  throw new RkvError(`--junit "${path}" cannot be written (${message})`);
}

export function junitXml({ name, id, startedAt, seconds, conclusion }: JunitSuite): string {
  const checks = notableChecks(conclusion);
  const unmet = checks.filter(({ outcome }) => outcome !== 'passed');
  const skipped = unmet.filter(({ required }) => !required).length;
  const skips = skipped === 0 ? '' : ` skipped="${skipped}"`;
  const counts = `tests="${checks.length}" failures="${unmet.length - skipped}"${skips} time="${seconds.toFixed(3)}"`;
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites ${counts}>`,
    `  <testsuite name="${attribute(name)}" timestamp="${startedAt}" id="${attribute(id)}" ${counts}>`,
    ...checks.flatMap(caseLines),
    '  </testsuite>',
    '</testsuites>',
    '',
  ].join('\n');
}

function caseLines({ name, outcome, reason, required }: Check): string[] {
  const start = `    <testcase classname="rkv" name="${attribute(name)}"`;
  if (outcome === 'passed') return [`${start}/>`];
  const message = `message="${attribute(reason)}"`;
  const result = required ? `<failure ${message} type="${outcome}"/>` : `<skipped ${message}/>`;
  return [`${start}>`, `      ${result}`, '    </testcase>'];
}

const entities: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' };

function attribute(text: string): string {
  // XML cannot represent most control characters.
  const line = oneLine(text, Number.POSITIVE_INFINITY);
  return line.replace(/[&<>"]/g, (character) => entities[character]!);
}
