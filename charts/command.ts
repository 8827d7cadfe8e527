// `rkv charts`: draws the charts of runs that are on disk, and prints the path of each picture. The forms with a first word
// (`latency`, `throughput`, `summary`, `compare`) are those of the R scripts of rcl_bench, word for word.
import type { Argv, CommandModule } from 'yargs';
import { ChartError } from './render.js';

interface ChartsArguments extends ChartFlags {
  dir?: string[] | undefined;
  all: boolean;
}

export const chartsCommand: CommandModule<object, ChartsArguments> = {
  command: 'charts [dir..]',
  describe: 'Draw the charts of runs',
  builder: (yargs) => options(yargs) as unknown as Argv<ChartsArguments>,
  handler: async ({ dir = [], indir, outfile, tag1, dir2, tag2, all }) => {
    await draw(chartRequest(dir, { indir, outfile, tag1, dir2, tag2 }), { all }, (path) =>
      process.stdout.write(`${path}\n`),
    );
  },
};

function options(yargs: Argv): Argv {
  const text = { type: 'string', requiresArg: true } as const;
  return yargs
    .usage(
      'rkv charts [DIR..]\n' +
        'rkv charts latency <operation> <csv> <png>\n' +
        'rkv charts throughput <operation> <csv> <png>\n' +
        'rkv charts summary [-i DIR] [-o FILE]\n' +
        'rkv charts compare DIR DIR.. [-o FILE]\n' +
        'rkv charts compare -i DIR [-j TAG] -k DIR [-l TAG] [-o FILE]\n\n' +
        'Draws every chart of a run folder into it, with report.html; in the folder of a search or a comparison, its chart. ' +
        'The other forms draw one picture. Folders of basho_bench work too.',
    )
    .positional('dir', {
      describe: `Folders (default ${defaultDirectory}), or the name of one chart and its files`,
      type: 'string',
      array: true,
    })
    .option('all', {
      type: 'boolean',
      default: false,
      describe: 'Draw every operation, not only the busiest dozen',
    })
    .option('indir', { alias: 'i', ...text, describe: 'summary, compare: the (first) run folder' })
    .option('tag1', { alias: 'j', ...text, describe: 'compare: label of the first run' })
    .option('dir2', { alias: 'k', ...text, describe: 'compare: the second run folder' })
    .option('tag2', { alias: 'l', ...text, describe: 'compare: label of the second run' })
    .option('outfile', { alias: 'o', ...text, describe: 'summary, compare: file of the picture' })
    .example('rkv charts', 'the last run')
    .example('rkv charts results/a results/b', 'two runs')
    .example('rkv charts latency get results/current/get_latencies.csv get.png', 'one chart')
    .example('rkv charts compare results/a results/b results/c -o abc.png', 'runs over each other')
    .example('rkv charts summary -i results/current -o before.png', 'the five panels elsewhere');
}

async function draw(
  request: ChartRequest,
  options: { all: boolean },
  onWritten: (path: string) => void,
): Promise<void> {
  // Loaded when there is something to draw, so that `rkv --help` does not wait for it.
  const { drawCompared, drawFolder, drawLatency, drawSummary, drawThroughput } = await import(
    './draw-run.js'
  );
  switch (request.kind) {
    case 'runs':
      for (const directory of request.directories) {
        for (const path of await drawFolder(directory, options)) onWritten(path);
      }
      return;
    case 'latency':
      return onWritten(await drawLatency(request.csvPath, request.pngPath, request.operation));
    case 'throughput':
      return onWritten(await drawThroughput(request.csvPath, request.pngPath, request.operation));
    case 'compare':
      return onWritten(await drawCompared(request.runs, request.pngPath, options));
    case 'summary':
      return onWritten(await drawSummary(request.directory, request.pngPath, options));
    default:
      return unreachable(request);
  }
}

function unreachable(request: never): never {
  throw new Error(`no such request: ${JSON.stringify(request)}`);
}

export const defaultDirectory = 'results/current';

/** `runs`: every chart of each folder, into it. The others draw one picture to the place that they name. */
export type ChartRequest =
  | { kind: 'runs'; directories: string[] }
  | { kind: 'latency' | 'throughput'; operation: string; csvPath: string; pngPath: string }
  | { kind: 'summary'; directory: string; pngPath: string }
  /** Runs over each other, each under its label. */
  | { kind: 'compare'; runs: { directory: string; label: string }[]; pngPath: string };

export interface ChartFlags {
  indir?: string | undefined;
  outfile?: string | undefined;
  /** compare.r's: the label of the first run, the second run, and its label. */
  tag1?: string | undefined;
  dir2?: string | undefined;
  tag2?: string | undefined;
}

/**
 * The request in the words after `rkv charts`; nothing is looked up on disk. Throws ChartError when they are none. A folder
 * called `summary` is written `./summary`.
 */
export function chartRequest(words: readonly string[], flags: ChartFlags): ChartRequest {
  const [first, ...rest] = words;
  if (first === 'compare') return compareRequest(rest, flags);
  const ofCompare = (['tag1', 'dir2', 'tag2'] as const).find((name) => flags[name] !== undefined);
  if (ofCompare !== undefined) throw new ChartError(`--${ofCompare} belongs to "rkv charts compare"`);
  if (first === 'summary') return summaryRequest(rest, flags);
  if (flags.indir !== undefined || flags.outfile !== undefined) {
    const flag = flags.indir === undefined ? '--outfile' : '--indir';
    throw new ChartError(
      `${flag} belongs to "rkv charts summary"; "rkv charts DIR..." draws into the folders`,
    );
  }
  if (first === 'latency' || first === 'throughput') return operationRequest(first, rest);
  const empty = words.indexOf('');
  if (empty !== -1) throw new ChartError(`folder ${empty + 1} of ${words.length} is an empty text`);
  return { kind: 'runs', directories: first === undefined ? [defaultDirectory] : [...words] };
}

function operationRequest(kind: 'latency' | 'throughput', rest: readonly string[]): ChartRequest {
  const [operation, csvPath, pngPath] = rest;
  if (rest.length !== 3 || operation === undefined || csvPath === undefined || pngPath === undefined) {
    throw new ChartError(
      `"rkv charts ${kind}" takes an operation, a CSV file and a PNG file, but got ${countOf(rest)}; ` +
        `for example: rkv charts ${kind} get get_latencies.csv get.png`,
    );
  }
  return { kind, operation, csvPath, pngPath };
}

function countOf(words: readonly string[]): string {
  return words.length === 1 ? '1 word' : `${words.length} words`;
}

function summaryRequest(rest: readonly string[], flags: ChartFlags): ChartRequest {
  if (rest.length > 0) {
    throw new ChartError(
      `"rkv charts summary" takes its folder by --indir, but got "${rest[0]}"; ` +
        'for example: rkv charts summary -i results/current -o summary.png',
    );
  }
  const directory = flags.indir ?? defaultDirectory;
  return {
    kind: 'summary',
    directory,
    pngPath: flags.outfile ?? `${directory.replace(/\/+$/, '')}/summary.png`,
  };
}

function compareRequest(rest: readonly string[], flags: ChartFlags): ChartRequest {
  const { indir, tag1, dir2, tag2, outfile } = flags;
  const flagged = [
    { directory: indir, label: tag1 },
    { directory: dir2, label: tag2 },
  ].flatMap(({ directory, label }) =>
    directory === undefined ? [] : [{ directory, label: label ?? nameOf(directory) }],
  );
  const runs = [...flagged, ...rest.map((directory) => ({ directory, label: nameOf(directory) }))];
  if (runs.length < 2 || runs.some(({ directory }) => directory === '')) {
    throw new ChartError(
      `"rkv charts compare" takes two run folders or more, but got ${runs.length}; ` +
        'for example: rkv charts compare results/a results/b -o compare.png',
    );
  }
  const labels = runs.map(({ label }) => label);
  const isDouble = (label: string): boolean => labels.indexOf(label) !== labels.lastIndexOf(label);
  const named = runs.map(({ directory, label }, i) => ({
    directory,
    label: isDouble(label) ? `${i + 1}: ${label}` : label,
  }));
  return { kind: 'compare', runs: named, pngPath: outfile ?? 'compare.png' };
}

function nameOf(directory: string): string {
  return directory.replace(/\/+$/, '').split('/').at(-1)!;
}
