// The command line of rkv: loads the commands, runs the one that was given, and prints each mistake as a short message.
// What a command does stands in its own folder.
//
// Exit codes: 0 success, 1 errors with --shutdown-on-error, 2 crash or unwritten files, 3 wrong input or configuration,
// 4 failed threshold, 5 verdict other than VALID with --strict, 130 interrupted.
import { createRequire } from 'node:module';
import { setFlagsFromString } from 'node:v8';
import yargs, { type CommandModule } from 'yargs';
import { hideBin } from 'yargs/helpers';
import { withoutPasswordsOf } from '../bench/config/store-url.js';
import { coloursFor } from '../bench/formats.js';
import { splitToolWords } from '../bench/from/tool-words.js';
import { serverVerbs } from '../server/cli/index.js';
import { describeUnknown } from './unknown-arguments.js';

const pc = coloursFor(process.stderr);
const usageExitCode = 3;
const crashExitCode = 2;
const lingerMs = 1000;

class UsageError extends Error {
  readonly exitCode = usageExitCode;
  /** Help text of the command that was given; the parser knows that command only until it has failed. */
  readonly help: Promise<string>;

  constructor(message: string, help: Promise<string>) {
    super(message);
    this.help = help;
  }
}

// Each command has arguments of its own, which no common type can name.
const commands = {
  bench: async () => (await import('../bench/cli/bench-command.js')).benchCommand,
  agent: async () => (await import('../bench/cli/agent-command.js')).agentCommand,
  new: async () => (await import('./new-command.js')).newCommand,
  test: async () => (await import('./test-command.js')).testCommand,
  charts: async () => (await import('../bench/cli/charts-command.js')).chartsCommand,
  ui: async () => (await import('../bench/cli/ui-command.js')).uiCommand,
  ...serverVerbs,
} as unknown as Readonly<Record<string, () => Promise<CommandModule>>>;

// A program that reads the output may end early (`| head`); that is no error.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code === 'EPIPE') process.exit(0);
  throw error;
});

const words = splitToolWords(hideBin(process.argv)).own;
// yargs shows hidden flags only in a help text that was requested.
const parser = yargs(words.includes('--help-all') ? ['--help', ...words] : words)
  .scriptName('rkv')
  .usage('$0 <command>\n\nBenchmark a key-value store, or run the bundled cluster server.')
  .command(await loadCommands(process.argv[2]))
  .demandCommand(1, 'No command given.')
  .strict()
  .recommendCommands()
  // Names with dashes stay beside those in camel case: yargs checks the choices of a flag under the former alone.
  .parserConfiguration({ 'strip-aliased': true })
  .updateStrings({
    'Did you mean %s?': 'Unknown command; did you mean %s?',
    'Not enough arguments following: %s': '--%s needs a value.',
    'Not enough non-option arguments: got %s, need at least %s': {
      one: 'Missing argument: %s given, %s needed.',
      other: 'Missing arguments: %s given, %s needed.',
    },
  } as never)
  // By default yargs prints the version of the project that rkv is installed in.
  .version(ownVersion())
  .help()
  .alias('help', 'h')
  .wrap(Math.min(110, process.stdout.columns ?? 110))
  .exitProcess(false)
  .fail((message, error: Error | undefined) => {
    // yargs throws errors of its own for wrong arguments, too.
    if (error === undefined || error.name === 'YError') {
      // The help text names the flags for suggestions, and hidden ones are among them.
      if (parser.parsed) parser.parsed.argv['help-all'] = true;
      throw new UsageError(message ?? error?.message, parser.getHelp());
    }
    throw error;
  });

// V8's default, which rkv.js lowers while modules are loaded.
setFlagsFromString('--semi-space-growth-factor=2');

try {
  await parser.parseAsync();
} catch (error) {
  if (error instanceof UsageError)
    error.message = describeUnknown(error.message, process.argv.slice(2), await error.help);
  process.exitCode = report(error);
}
if (process.argv[2] === 'bench') await exitWhenPrinted();

/**
 * The command of that name, or all of them for any other word. To load all takes a second, and the server's code would
 * add 15 MB to the memory of a load generator.
 */
function loadCommands(name = ''): Promise<CommandModule[]> {
  if (name === '--version') return Promise.resolve([]);
  const loaders = Object.hasOwn(commands, name) ? [commands[name]!] : Object.values(commands);
  return Promise.all(loaders.map((load) => load()));
}

function ownVersion(): string {
  // A package may import itself by its name, from the sources as well as from dist/.
  const { version } = createRequire(import.meta.url)('rkv/package.json') as { version: string };
  return version;
}

/**
 * Ends the process, whatever keeps it alive: a driver or a configuration may have opened a client or a timer when it was
 * imported. Their own work at the end has a moment to finish.
 */
async function exitWhenPrinted(): Promise<void> {
  for (const stream of [process.stdout, process.stderr])
    await new Promise((resolve) => stream.write('', resolve));
  setTimeout(() => process.exit(), lingerMs).unref();
}

/** Prints the error and returns the exit code. */
function report(error: unknown): number {
  if (error instanceof Error && 'exitCode' in error && typeof error.exitCode === 'number') {
    const message = withoutPasswordsOf(process.argv.slice(2), error.message);
    for (const line of message.split('\n')) console.error(`${pc.red('rkv:')} ${line}`);
    if (error instanceof UsageError) console.error('Run rkv --help, or rkv <command> --help, for usage.');
    if (error.message.startsWith('NOAUTH'))
      console.error('Set RKV_PASSWORD to the password, and RKV_USER unless the user is "default".');
    return error.exitCode;
  }
  // Any other error is a bug in rkv, and its stack trace helps to find it.
  console.error('rkv: This is a bug in rkv. Please report it with the lines below.');
  console.error(error);
  return crashExitCode;
}
