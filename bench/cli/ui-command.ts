// `rkv ui` serves a page for browsing and comparing the runs in a results folder.

import { existsSync } from 'node:fs';
import { basename, relative } from 'node:path';
import type { Argv, CommandModule } from 'yargs';
import type { RunEntry } from '../../charts/page/page-run.js';
import { loadText } from '../../charts/stored-page-run.js';
import { RkvError } from '../../platform/rkv-error.js';
import { compareFolders, comparisonText } from '../compare/index.js';
import { runFlags } from '../config/flags.js';
import { openBrowser, openOnPort } from '../live/open-page.js';
import { openPageServer, type StoredRuns } from '../live/page-server.js';
import { readPageRun, summaryOf } from '../live/stored-run.js';
import { untilInterrupted } from '../run/interruption.js';
import { readRuns, type StoredRun } from '../runs/stored-runs.js';
import { parseMetric } from '../statistics/index.js';

interface UiArguments {
  folder: string;
  port: string;
}

export const uiCommand: CommandModule<object, UiArguments> = {
  command: 'ui [folder]',
  describe: 'Show the runs of a folder in the browser, and compare them',
  builder: (yargs) =>
    yargs
      .positional('folder', {
        type: 'string',
        default: runFlags.results.default,
        describe: 'Results folder',
      })
      .option('port', {
        type: 'string',
        requiresArg: true,
        default: '',
        defaultDescription: 'any free port',
        describe: 'Port to listen on (127.0.0.1 only)',
      })
      .example('$0 ui', 'Browse the runs in results/')
      .epilogue('To watch a run live, use rkv bench run --ui.') as unknown as Argv<UiArguments>,
  handler: ({ folder, port }) => serve(folder, port),
};

async function serve(folder: string, port: string): Promise<void> {
  if (!existsSync(folder))
    throw new RkvError(`there is no folder "${folder}"; give the results folder, as in: rkv ui results`);
  const { damaged } = await readRuns(folder, { nested: true });
  for (const line of damaged) process.stderr.write(`Skipped: ${line}\n`);
  const note = (line: string): void => void process.stderr.write(`${line}\n`);
  const page = await openOnPort({ port, flag: '--port', note }, (free) =>
    openPageServer(free, { runs: runsOf(folder) }),
  );
  console.log(`Runs in ${folder}: ${page.url} (press Ctrl-C to stop)`);
  openBrowser(page.url);
  await untilInterrupted(
    (signal) =>
      new Promise((resolve) => {
        // The server alone would not keep the process alive.
        const timer = setInterval(() => {}, 2 ** 30);
        signal.addEventListener('abort', () => {
          clearInterval(timer);
          resolve(undefined);
        });
      }),
  );
  page.close();
}

/** The folder is read again for each listing, so that new runs appear. */
function runsOf(base: string): StoredRuns {
  const folders = new Map<string, string>();
  const find = async (id: string): Promise<string> => {
    if (!folders.has(id)) await list();
    const folder = folders.get(id);
    if (folder === undefined) throw new Error(`there is no run ${id} in ${base}`);
    return folder;
  };
  const list = async (): Promise<RunEntry[]> => {
    const { runs } = await readRuns(base, { nested: true });
    return runs.map((run) => {
      const id = relative(base, run.folder) || basename(run.folder);
      folders.set(id, run.folder);
      return entryOf(id, run);
    });
  };
  return {
    list,
    folderOf: (id) => folders.get(id),
    read: async (id) => ({ ...(await readPageRun(await find(id))), id }),
    compare: async (ids) => {
      const metrics = ['rate', 'p50', 'p99'].map(parseMetric).filter((metric) => typeof metric !== 'string');
      const comparison = await compareFolders(await Promise.all(ids.map(find)), {
        metrics,
        confidence: 0.95,
      });
      return { text: comparisonText(comparison) };
    },
  };
}

function entryOf(id: string, { results }: StoredRun): RunEntry {
  const { run, config, target, verdict } = results;
  return {
    id,
    name: run.name ?? null,
    tags: run.tags ?? [],
    startedAt: run.startedAt,
    store: target.description,
    load: loadText(config),
    ...summaryOf(results),
    verdict: verdict.kind,
  };
}
