// The verdict and thresholds of a run as JUnit XML, so that a CI shows them like tests: the run is the suite, each
// threshold is a test case, and so is the verdict. Where the exit code does not count a verdict, its case is skipped.
import { existsSync } from 'node:fs';
import { open, rm, writeFile } from 'node:fs/promises';
import { oneLine } from '../../results/format.js';
import type { Results } from '../../results/schema.js';

interface Case {
  name: string;
  /** undefined when the case passed. */
  failure: string | undefined;
  /** The run passes all the same. */
  isSkipped?: boolean;
}

/** Call it before a long run: rejects when `writeJunit` would fail, and leaves no file. */
export async function checkJunit(path: string): Promise<void> {
  const isThere = existsSync(path);
  const file = await open(path, 'a').catch((error: Error) => refuse(path, error));
  await file.close();
  if (!isThere) await rm(path);
}

/** Rejects with an Error whose `exitCode` is 3 when the file cannot be written. */
export async function writeJunit(path: string, results: Results, countsVerdict = true): Promise<void> {
  await writeFile(path, junitXml(results, countsVerdict)).catch((error: Error) => refuse(path, error));
}

function refuse(path: string, { message }: Error): never {
  throw Object.assign(new Error(`--junit "${path}" cannot be written (${message})`), { exitCode: 3 });
}

/** `countsVerdict`: the exit code says that the run failed because of its verdict. */
export function junitXml(results: Results, countsVerdict = true): string {
  const { run, config, verdict, thresholds = [] } = results;
  const cases: Case[] = [
    {
      name: 'verdict is VALID',
      failure: verdict.kind === 'VALID' ? undefined : `${verdict.kind}: ${verdict.reasons.join('; ')}`,
      isSkipped: !countsVerdict,
    },
    ...thresholds.map(({ threshold, passed, measured }) => ({
      name: threshold,
      failure: passed ? undefined : `measured: ${measured}`,
    })),
  ];
  const failed = cases.filter(({ failure }) => failure !== undefined);
  const skipped = failed.filter(({ isSkipped }) => isSkipped === true).length;
  const skips = skipped === 0 ? '' : ` skipped="${skipped}"`;
  const counts = `tests="${cases.length}" failures="${failed.length - skipped}"${skips} time="${run.measuredSeconds.toFixed(3)}"`;
  const suite = `name="${attribute(`rkv ${config.driver}`)}" timestamp="${run.startedAt}" id="${attribute(run.id)}"`;
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites ${counts}>`,
    `  <testsuite ${suite} ${counts}>`,
    ...cases.flatMap(caseLines),
    '  </testsuite>',
    '</testsuites>',
    '',
  ].join('\n');
}

function caseLines({ name, failure, isSkipped }: Case): string[] {
  const open = `    <testcase classname="rkv" name="${attribute(name)}"`;
  if (failure === undefined) return [`${open}/>`];
  return [
    `${open}>`,
    `      <${isSkipped === true ? 'skipped' : 'failure'} message="${attribute(failure)}"/>`,
    '    </testcase>',
  ];
}

const entities: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' };

function attribute(text: string): string {
  // XML has no form for most control characters.
  const line = oneLine(text, Number.POSITIVE_INFINITY);
  return line.replace(/[&<>"]/g, (character) => entities[character]!);
}
