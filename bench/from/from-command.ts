// `rkv bench from redis-benchmark -c 50 -n 100000`: the load of another tool's command line, here. Prints the configuration that it
// makes, so that the next run needs that tool's flags no more.

import type { Argv, CommandModule } from 'yargs';
import { hideBin } from 'yargs/helpers';
import { suggestion } from '../../platform/nearest-name.js';
import { readFlags } from '../config/config-layer.js';
import { declareFlags } from '../config/declare-flags.js';
import { type BenchFlags, flagNames, type RunArguments, settingFlags, settingOf } from '../config/flags.js';
import { ConfigurationError } from '../configuration-error.js';
import { textWithoutSecrets } from '../output/index.js';
import { runConfigured } from '../run/run-command.js';
import type { BenchConfigInput } from '../schema.js';
import { splitToolWords, type ToolName, toolNames, toolOf } from './tool-words.js';
import type { Tool } from './translation.js';

type FromArguments = RunArguments & { tool?: string | undefined; dryRun: boolean };

const tools: Readonly<Record<ToolName, () => Promise<Tool>>> = {
  'redis-benchmark': async () => (await import('./redis-benchmark.js')).redisBenchmarkTool,
  memtier_benchmark: async () => (await import('./memtier-benchmark.js')).memtierBenchmarkTool,
  wrk: async () => (await import('./wrk.js')).wrkTool,
  pgbench: async () => (await import('./pgbench.js')).pgbenchTool,
  ycsb: async () => (await import('./ycsb.js')).ycsbTool,
};

const usage = `$0 bench from TOOL [flags of the tool] [-- flags of rkv]

Run the load of another tool’s command line, and print it as a configuration.
Tools: ${Object.keys(toolNames).join(', ')}. For the flags that rkv reads of one: $0 bench from TOOL --help`;

export const fromCommand: CommandModule<object, FromArguments> = {
  command: 'from [tool]',
  describe: 'Run the load of another tool’s command line, and print it as a configuration',
  builder: (yargs) =>
    declareFlags(
      yargs
        .usage(usage)
        .positional('tool', { type: 'string', describe: 'The tool, with its own flags behind it' })
        .option('dry-run', {
          type: 'boolean',
          default: false,
          describe: 'Print the configuration, and run nothing',
        }),
      { hidden: flagNames },
    )
      .example('$0 bench from redis-benchmark -t set,get -r 10000', 'run it')
      .example('$0 bench from --dry-run redis-benchmark -t set', 'print it')
      .example(
        '$0 bench from redis-benchmark -t set -- --duration 30s',
        'with a flag of rkv',
      ) as unknown as Argv<FromArguments>,
  handler: async (given) => {
    process.exitCode = await runFrom(given, splitToolWords(hideBin(process.argv)).ofTool);
  },
};

async function runFrom({ tool: name, dryRun, ...flags }: FromArguments, words: string[]): Promise<number> {
  const tool = await findTool(name);
  if (words.some((word) => word === '--help' || word === '-?')) {
    console.log(toolHelp(name!, tool));
    return 0;
  }
  const first = await tool.translate(words);
  // Load threads have a copy of these.
  Object.assign(process.env, first.secrets);
  const asked = dryRun ? undefined : await first.askStore?.(withFlags(first.config, flags));
  const { config: translated, notes } =
    asked === undefined ? first : await tool.translate([...words, ...asked]);
  const config = withFlags(translated, flags);
  if (!flags.quiet) for (const note of notes) process.stderr.write(`${note}\n`);
  const { configurationText } = await import('./configuration-text.js');
  if (dryRun) {
    process.stdout.write(configurationText(config));
    return 0;
  }
  if (!flags.quiet)
    process.stderr.write(
      `The same load as a configuration, for rkv bench run --config FILE.yaml:\n\n${configurationText(config, textWithoutSecrets)}\n`,
    );
  return runConfigured(config, flags);
}

/** What the tool's flags become is in COMING-FROM.md. */
function toolHelp(name: string, { flags, example }: Tool): string {
  const all = Object.values(flags);
  const described = (key: 'leftOut' | 'refused') =>
    all.flatMap((flag) => (flag[key] === undefined ? [] : [`  ${flag.names.join(', ')}: ${flag[key]}`]));
  const read = all.filter((flag) => flag.leftOut === undefined && flag.refused === undefined);
  return [
    `rkv bench from ${name} [flags of ${name}] [-- flags of rkv]`,
    '',
    `Read: ${read.map((flag) => flag.names.join(' ')).join(', ')}`,
    'Left out:',
    ...described('leftOut'),
    'Refused:',
    ...described('refused'),
    '',
    `For example: rkv bench from ${name} ${example}`,
  ].join('\n');
}

/** The flags of rkv in place of what the tool says about the same. Of a time and a number of operations, one ends the run. */
export function withFlags(config: BenchConfigInput, flags: BenchFlags): BenchConfigInput {
  const { config: own, problems } = readFlags(flags);
  if (problems.length > 0) throw new ConfigurationError(problems);
  const names: readonly string[] = settingFlags;
  const settingOfKey = (key: string): string =>
    names.includes(key) ? settingOf(key as (typeof settingFlags)[number]) : key;
  const replaced = new Set(Object.keys(own).map(settingOfKey));
  const ends = ['duration', 'maxOperations'];
  if (ends.some((end) => replaced.has(end))) for (const end of ends) replaced.add(end);
  const left = Object.entries(config).filter(([key]) => !replaced.has(settingOfKey(key)));
  return { ...Object.fromEntries(left), ...own };
}

/** Throws a ConfigurationError for a tool that rkv does not know. */
export function findTool(written: string | undefined): Promise<Tool> {
  const known = Object.keys(toolNames);
  if (written === undefined)
    throw new ConfigurationError(
      `name the tool and its flags, for example rkv bench from redis-benchmark -t set,get; there are ${known.join(', ')}`,
    );
  const tool = toolOf(written);
  if (tool !== undefined) return tools[tool]();
  throw new ConfigurationError(
    `rkv does not know the flags of "${written}"${suggestion(written, known)} It knows ${known.join(', ')}`,
  );
}
