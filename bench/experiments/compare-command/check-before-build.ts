// Checks a comparison with `--base` before its builds, which can take minutes. The store and the driver may not exist yet, so
// it is planned with stand-ins. A problem that unrelated stand-ins all have is not due to any of them.
import { existsSync } from 'node:fs';
import { extname } from 'node:path';
import { ConfigurationError, type ConfigurationProblem } from '../../../platform/configuration-error.js';
import { prepareOutputFile } from '../../../platform/output-file.js';
import { shellWord } from '../../../results/text/output-section.js';
import { runFlags } from '../../config/flags.js';
import { moduleExtensions } from '../../config/import-user-module.js';
import { parseStoreSpec } from '../../config/plan-store.js';
import { parseDriverSpec } from '../../config/sides.js';
import { asksForSuite } from '../../config/suite-flags.js';
import { checkResultsBase } from '../../report/files/index.js';
import { commandProblem } from '../../stores/command-store.js';
import { type CompareLine, readCompareLine } from '../compare/compare-line.js';
import { planSuite } from '../suite/plan-suite.js';
import { planComparison } from './plan-comparison.js';

const standIns = [
  { store: `${shellWord(process.execPath)} {port}`, driver: 'redis' },
  { store: 'rkv', driver: 'rkv' },
  { store: undefined, driver: 'null' },
] as const;

/** Rejects with an RkvError. It starts nothing. */
export async function checkBeforeBuild(given: CompareLine): Promise<void> {
  for (const spec of (given.store ?? []).map(parseStoreSpec)) {
    const message = spec.type === 'command' ? commandProblem(spec.program, spec.args) : undefined;
    if (message !== undefined) throw new ConfigurationError([{ path: 'store', message }]);
  }
  if (given.results !== undefined || given.config === undefined)
    await checkResultsBase(given.results ?? runFlags.results.default);
  if (given.junit !== undefined) prepareOutputFile('--junit', given.junit);
  if (given.chart !== undefined) prepareOutputFile('--chart', given.chart);
  // A module may import what the build writes, and Node.js would keep the version from before the build.
  if (
    [given.config, given.suite].some(
      (file) => file && moduleExtensions.includes(extname(file)) && existsSync(file),
    )
  )
    return;
  let common: readonly ConfigurationProblem[] | undefined;
  for (const standIn of standIns.filter(({ driver }) => given.suite !== 'redis' || driver !== 'null')) {
    const problems = await problemsWith(given, standIn);
    common = common?.filter(({ message }) => problems.some((one) => one.message === message)) ?? problems;
    if (common.length === 0) return;
  }
  throw new ConfigurationError(common!);
}

async function problemsWith(
  given: CompareLine,
  { store, driver }: (typeof standIns)[number],
): Promise<readonly ConfigurationProblem[]> {
  const spec = parseDriverSpec(driver);
  const line: CompareLine = {
    ...given,
    store: undefined,
    driver,
    driverOption: undefined,
    endpoint: undefined,
    revisions: { sides: ['base', 'new'].map((label) => ({ label, store, driver: spec })), cautions: [] },
  };
  try {
    if (asksForSuite(line))
      await planSuite({ ...line, suite: line.suite! }, readCompareLine(line).settings.tolerances);
    else await planComparison(line);
    return [];
  } catch (error) {
    if (error instanceof ConfigurationError) return error.problems;
    throw error;
  }
}
