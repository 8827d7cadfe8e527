// Registers the subcommands of `rkv bench`.
import type { CommandModule } from 'yargs';
import { compareCommand } from '../compare/compare-command.js';
import { fromCommand } from '../from/from-command.js';
import { verifyCommand } from '../history/verify-command.js';
import { replayCommand } from '../replay/replay-command.js';
import { traceCommand } from '../replay/trace-command.js';
import { runCommand } from '../run/run-command.js';
import { historyCommand } from '../runs/history-command.js';
import { runsCommand } from '../runs/runs-command.js';
import { showCommand } from '../runs/show-command.js';
import { searchCommand } from '../search/search-command.js';
import { sweepCommand } from '../sweep/sweep-command.js';
import { checkCommand } from './check-command.js';
import { driversCommand, listCommand } from './list-command.js';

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
