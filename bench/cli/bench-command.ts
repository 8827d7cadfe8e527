// Registers the subcommands of `rkv bench`.
import type { CommandModule } from 'yargs';
import { compareCommand } from '../experiments/compare/compare-command.js';
import { searchCommand } from '../experiments/search/search-command.js';
import { sweepCommand } from '../experiments/sweep/sweep-command.js';
import { historyCommand } from '../experiments/trend/history-command.js';
import { checkCommand } from './check-command.js';
import { fromCommand } from './from/from-command.js';
import { driversCommand, listCommand } from './list-command.js';
import { replayCommand } from './replay/replay-command.js';
import { traceCommand } from './replay/trace-command.js';
import { runCommand } from './run-command.js';
import { runsCommand } from './runs-command.js';
import { showCommand } from './show-command.js';
import { verifyCommand } from './verify-command.js';

export const benchCommand: CommandModule = {
  command: 'bench',
  describe: 'Benchmark a store: measure, compare, and draw charts',
  builder: (yargs) =>
    yargs
      .command(runCommand)
      .command(fromCommand)
      .command(sweepCommand)
      .command(compareCommand)
      .command(replayCommand)
      .command(traceCommand)
      .command(searchCommand)
      .command(runsCommand)
      .command(showCommand)
      .command(historyCommand)
      .command(verifyCommand)
      .command(checkCommand)
      .command(listCommand)
      .command(driversCommand)
      .demandCommand(1, 'No bench command given.')
      .strict(),
  handler: () => {},
};
