// What a plan does to the store before and after the load: its own commands, the records to load, and the clean-up. Whatever
// the driver or the rest of the plan does not allow becomes a problem; bench-plan.ts collects them.

import { commandText, keySlot, type StoreCommand } from '../commands/command-template.js';
import { isSqlDialect } from '../commands/sql-text.js';
import { joinTransactions, setupSessionWarning } from '../commands/sql-text-script.js';
import { onlyReads, writtenWords } from '../commands/written-words.js';
import type { ConfigurationProblem } from '../configuration-error.js';
import type { Driver } from '../driver.js';
import { describeSpec, type GeneratorSpec } from '../generators/index.js';
import { textWithoutSecrets } from '../output/index.js';
import type { BenchConfig } from '../schema.js';
import { everyKeyOf } from './key-range.js';
import {
  askedOf,
  noCommands,
  type PlannedCommand,
  type PlannedOperation,
  preloadProblems,
  readCommand,
  readGenerator,
} from './plan-operations.js';

export interface PlannedPreload {
  keyGenerator: GeneratorSpec;
  valueGenerator: GeneratorSpec;
  /** In place of a put. */
  command?: PlannedCommand;
}

/** The part of a plan that is about the data in the store. */
export interface PlannedData {
  /** Every key begins with it. */
  keyPrefix?: string;
  /** What is put before the run begins; not measured. */
  preload: PlannedPreload | undefined;
  /** Run once on the store, before the records are put and after the run. */
  setup?: PlannedCommand[];
  teardown?: PlannedCommand[];
  /** Delete all keys of `keyPrefix` after the run. */
  cleanUp?: true;
}

interface WholePlan extends PlannedData {
  operations: readonly PlannedOperation[];
  /** That rkv starts. */
  cluster: { dataDir: string | undefined } | undefined;
}

type Problems = ConfigurationProblem[];

/** `true` loads each key that the run can read. */
export function readPreload(
  { preload }: Pick<BenchConfig, 'preload'>,
  ofRun: Pick<PlannedPreload, 'keyGenerator' | 'valueGenerator'> & Pick<WholePlan, 'operations'>,
  driver: Driver,
  problems: Problems,
): PlannedPreload | undefined {
  if (preload === undefined || preload === false) return undefined;
  const { keyGenerator, valueGenerator, command } = preload === true ? {} : preload;
  const read = keysOfReads(ofRun.operations) ?? ofRun.keyGenerator;
  const everyKey = everyKeyOf(read);
  if (keyGenerator === undefined && everyKey === undefined) {
    const message = `nobody can list the keys of ${describeSpec(read)}; name those to load, for example partitioned_sequential_int:100000`;
    problems.push({ path: 'preload', message });
    return undefined;
  }
  const planned: PlannedPreload = {
    keyGenerator:
      keyGenerator === undefined
        ? everyKey!
        : readGenerator('key', keyGenerator, 'preload.keyGenerator', problems),
    valueGenerator:
      valueGenerator === undefined
        ? ofRun.valueGenerator
        : readGenerator('value', valueGenerator, 'preload.valueGenerator', problems),
  };
  if (command !== undefined) planned.command = readCommand('preload', command, driver, problems);
  problems.push(...preloadProblems(planned, driver));
  return planned;
}

/** Where each read has a generator of its own: the first whose keys can be listed. */
function keysOfReads(operations: readonly PlannedOperation[]): GeneratorSpec | undefined {
  const generators = operations
    .filter((one) => (one.command === undefined ? askedOf(one).includes('get') : onlyReads(one.command)))
    .map(({ keyGenerator }) => keyGenerator);
  return generators.includes(undefined)
    ? undefined
    : generators.find((one) => everyKeyOf(one!) !== undefined);
}

/** Commands to run one after the other. */
export function readCommands(
  path: 'setup' | 'teardown',
  { [path]: given }: Pick<BenchConfig, 'setup' | 'teardown'>,
  driver: Driver,
  problems: Problems,
): PlannedCommand[] | undefined {
  if (given !== undefined && !driver.takesCommands) problems.push(noCommands(path, driver, String(given)));
  const read = (command: NonNullable<typeof given>[number]) => readCommand(path, command, driver, problems);
  const dialect = driver.takesCommands;
  if (given === undefined || !isSqlDialect(dialect)) return given?.map(read);
  const warning = path === 'setup' ? setupSessionWarning(given, dialect) : undefined;
  if (warning?.isUseless) problems.push({ path, message: warning.message });
  return joinTransactions(given, dialect).map(read);
}

/** Warns when the setup changes its own SQL session, which the load does not share. */
export function setupNotes({ setup = [] }: WholePlan, { takesCommands }: Driver): string[] {
  const commands = setup.map(({ written }) => written);
  const warning = isSqlDialect(takesCommands) ? setupSessionWarning(commands, takesCommands) : undefined;
  return warning === undefined ? [] : [`${warning.message}.`];
}

/** Why the store cannot be cleaned up after the run, or not be reached by then. */
export function cleanUpProblems(plan: WholePlan, driver: Driver): ConfigurationProblem[] {
  const problems: Problems = [];
  if (plan.cleanUp === true) {
    const message = cleanUpProblem(plan, driver);
    if (message !== undefined) problems.push({ path: 'cleanUp', message });
  }
  if (plan.teardown !== undefined && plan.cluster !== undefined) {
    const message = 'the cluster that rkv starts ends with the run; name a store with --endpoint';
    problems.push({ path: 'teardown', message });
  }
  return problems;
}

/** What a user of a prefix may not expect: keys that no `{key}` names are left as they are. */
export function prefixNotes(plan: WholePlan, driver: Driver): string[] {
  const { keyPrefix, operations, preload, cleanUp } = plan;
  if (keyPrefix === undefined || driver.takesCommands !== true) return [];
  const own = [...operations, preload].flatMap((one) => one?.command ?? []);
  const hasOthers = (words: StoreCommand): boolean => hasOtherKeys(words, keyPrefix);
  return own
    .filter(({ commands }) => commands.some(hasOthers))
    .map(({ commands, written = '' }) => {
      const mayWrite = commands.some((words) => hasOthers(words) && writtenWords(words)?.length !== 0);
      const left = cleanUp === true && mayWrite ? ' --clean-up leaves them; use --teardown.' : '';
      const shown = textWithoutSecrets(commandText(written));
      return `--key-prefix begins only the keys that are written as {key}, and "${shown}" has others.${left}`;
    });
}

function hasOtherKeys(words: StoreCommand, prefix: string): boolean {
  const hasPrefix = (word: StoreCommand[number]): boolean =>
    word.includes(keySlot) || (typeof word[0] === 'string' && word[0].startsWith(prefix));
  // A command of one word, such as PING, has no key.
  if (words.length > 1 && !words.slice(1).some(hasPrefix)) return true;
  return writtenWords(words)?.every(hasPrefix) === false;
}

/** What a user of `http://host/api` may not expect: the path is that of the built-in operations. */
export function pathNotes({
  driver,
  driverOptions,
  operations,
}: Pick<WholePlan, 'operations'> & {
  driver: string;
  driverOptions: Readonly<Record<string, unknown>>;
}): string[] {
  const isUnused = operations.every(({ command }) => command !== undefined);
  if (driver !== 'http' || driverOptions.path === undefined || !isUnused) return [];
  return ['The path of --endpoint is only for get, put and delete. Write the whole path into each command.'];
}

function cleanUpProblem(plan: WholePlan, driver: Driver): string | undefined {
  const { keyPrefix, cluster, operations, preload } = plan;
  if (keyPrefix === undefined)
    return 'needs a prefix that only the keys of this run have; add for example --key-prefix bench:';
  if (cluster !== undefined)
    return cluster.dataDir === undefined
      ? 'the cluster that rkv starts is gone after the run, with all its keys; remove --clean-up'
      : `the cluster that rkv starts ends with the run; delete ${cluster.dataDir} in place of --clean-up`;
  const own = [...operations, preload].find((one) => one?.command !== undefined);
  if (own === undefined || driver.takesCommands === true) return undefined;
  return `driver "${driver.name}" cannot know what a command of your own writes; delete that with --teardown, and remove --clean-up`;
}
