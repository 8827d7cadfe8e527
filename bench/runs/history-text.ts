// A history on a terminal: a bar for each run, and a line for each change where it happened.
import { coloursFor } from '../formats.js';
import { formatMetricOf, type Metric, parseMetric } from '../statistics/index.js';
import { plainText, startText } from '../terminal/text-table.js';
import { type History, type HistoryChange, historyRunsMin } from './history.js';

const pc = coloursFor(process.stdout);
const barWidth = 32;
const eighths = ['', '▏', '▎', '▍', '▌', '▋', '▊', '▉'];

/** Bars of the newest `shown` runs; changes before them are listed all the same. */
export function historyText(history: History, shown: number): string {
  const { name, metric, runs, changes, confidence, leftOut } = history;
  const { statistic } = parseMetric(metric) as Metric;
  const first = Math.max(0, runs.length - shown);
  const texts = runs.map((run) => formatMetricOf(run.value, statistic, run.tooFewOperations));
  const width = Math.max(0, ...texts.slice(first).map(({ length }) => length));
  const top = Math.max(...runs.slice(first).map(({ value }) => value));
  const lines = runs.flatMap((run, index) => {
    const change = changes.find(({ at }) => at === index);
    const marked = change === undefined ? [] : changeLines(change, startText(run.startedAt));
    if (index < first) return marked;
    const doubt = run.verdict === 'VALID' ? '' : `  ${run.verdict}`;
    const cells = [
      startText(run.startedAt),
      texts[index]!.padStart(width),
      bar(run.value / top).padEnd(barWidth),
    ];
    return [...marked, `  ${cells.join('  ')}  ${run.id}${doubt}`];
  });
  return [
    pc.bold(`${metric} of ${plainText(name)}, ${runs.length} ${runs.length === 1 ? 'run' : 'runs'}`),
    ...(first === 0 ? [] : [`  ${first} older runs are not shown; --limit 0 shows all`]),
    ...lines,
    '',
    conclusion(history),
    ...(changes.length === 0 && runs.length < historyRunsMin
      ? []
      : [
          `Of histories like this one, at most ${percent(1 - confidence)} have a change marked where there is none.`,
        ]),
    ...(leftOut === 0 ? [] : [`Left out: ${leftOut} that are INVALID or have no ${metric}.`]),
  ].join('\n');
}

function conclusion({ runs, changes }: History): string {
  if (runs.length < historyRunsMin)
    return `Too few runs to find a change, however large: it takes ${historyRunsMin}.`;
  if (changes.length === 0) return 'No change beyond chance.';
  return `${changes.length} ${changes.length === 1 ? 'change' : 'changes'} beyond chance.`;
}

function changeLines(
  { finding, effect, interval, pValue, differences }: HistoryChange,
  at: string,
): string[] {
  const colour = finding === 'better' ? pc.green : pc.red;
  const span = Number.isFinite(interval.low + interval.high)
    ? ` (${signed(interval.low)} to ${signed(interval.high)})`
    : '';
  const since = differences.length === 0 ? '' : `; what else changed: ${plainText(differences.join('; '))}`;
  return [colour(`── ${at}: ${finding}, ${signed(effect)}${span}, p ${pValue.toFixed(3)}${since}`)];
}

/** In eighths of a character, from zero. */
function bar(share: number): string {
  const parts = Math.round(Math.max(0, Math.min(1, Number.isFinite(share) ? share : 0)) * barWidth * 8);
  return '█'.repeat(Math.floor(parts / 8)) + eighths[parts % 8]!;
}

function signed(share: number): string {
  return `${share >= 0 ? '+' : '-'}${percent(Math.abs(share))}`;
}

function percent(share: number): string {
  return `${Number((share * 100).toPrecision(2))} %`;
}
