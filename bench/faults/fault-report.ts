// Presents the measured faults of a run as shaded spans for charts and as lines of the console report.
import { percent } from '../../results/format.js';
import type { Annotation, FaultReport } from '../../results/schema.js';
import { formatCount, formatLatencyMs } from '../../results/text/formats.js';
import { recoveryRule } from './fault-effect.js';
import { outageCell, outagePhrase, outageRule, secondsText } from './outage-text.js';
import { recoveryOf } from './recovery-checks.js';

/** A server restart that takes less than this is not shaded separately in charts. */
const startingSecondsMin = 0.2;

/**
 * Returns the spans to shade for each fault: the fault itself, the restart of its servers, and the recovery.
 */
export function faultAnnotations(faults: readonly FaultReport[], endSeconds: number): Annotation[] {
  return faults.flatMap((fault, index): Annotation[] => {
    const { label, state, fromSeconds, toSeconds, effect } = fault;
    if (state === 'not-begun' || fromSeconds > endSeconds) return [];
    const failed = state === 'failed' ? ' (failed)' : '';
    const until = Math.min(toSeconds ?? fromSeconds, endSeconds);
    const restart = startingSpan(fault, endSeconds);
    const toStart = restart?.fromSeconds ?? until;
    const spans: Annotation[] = [
      { kind: 'fault', label: `${label}${failed}`, fromSeconds, toSeconds: toStart },
      ...(restart === undefined ? [] : [restart]),
    ];
    const back = effect?.backSeconds ?? null;
    const backAt = back === null ? null : Math.min(fromSeconds + back, endSeconds);
    // Faults that were measured together share one recovery period. It is drawn only for the last of those
    // faults.
    const isShownLater =
      fault.measuredWith !== undefined && (faults[index + 1]?.fromSeconds ?? Infinity) < (backAt ?? 0);
    if (backAt === null || backAt <= until || isShownLater) return spans;
    const text = `recovered after ${back!.toFixed(1)} s`;
    return [...spans, { kind: 'recovery', label: text, fromSeconds: until, toSeconds: backAt }];
  });
}

/** Returns the span from the restart of killed servers until they were ready. */
function startingSpan(
  { kind, target, undoneFromSeconds, toSeconds }: FaultReport,
  endSeconds: number,
): Annotation | undefined {
  if (kind !== 'kill' || undoneFromSeconds === undefined || toSeconds === null) return undefined;
  const until = Math.min(toSeconds, endSeconds);
  if (until - undoneFromSeconds < startingSecondsMin) return undefined;
  const label = `${target.join(', ')} starting`;
  return { kind: 'starting', label, fromSeconds: undoneFromSeconds, toSeconds: until };
}

/**
 * Whether this fault explains a period in which no operation succeeded. It does if the period starts between
 * the start of the fault and the recovery.
 */
export function explainsSilence(
  { state, fromSeconds, undoneFromSeconds, toSeconds, effect }: FaultReport,
  { fromMs }: { fromMs: number },
  reportIntervalMs: number,
): boolean {
  if (state === 'not-begun') return false;
  // A fault that could not be injected must not excuse a later outage.
  const wasInjected = state !== 'failed' || undoneFromSeconds !== undefined;
  const back = wasInjected ? (effect?.backSeconds ?? Number.POSITIVE_INFINITY) : 0;
  const overSeconds = Math.max(toSeconds ?? fromSeconds, fromSeconds + back);
  // Allow one reporting interval of slack. A period without successes is dated from the start of a reporting
  // window, but a fault planned for that same time is injected just after the window starts.
  return fromMs + reportIntervalMs > fromSeconds * 1000 && fromMs < overSeconds * 1000;
}

/** The definitions that a report prints with its faults. */
export const faultRules = `In an outage, ${outageRule}. Recovered means ${recoveryRule}.`;

export function faultLines(faults: readonly FaultReport[] = []): string[] {
  return faults.length === 0 ? [] : ['Faults:', ...faults.map(lineOf)];
}

/** More faults than this are easier to read as `faultTable` than in full detail. */
export const detailedFaultsMax = 4;

/** Returns a header and one short row per fault. */
export function faultTable(faults: readonly FaultReport[]): string[][] {
  const rows = faults.map((fault) => {
    const { label, state, fromSeconds, effect, measuredWith } = fault;
    const { outcome, reason } = recoveryOf(fault);
    const start = [`${fromSeconds.toFixed(1)} s`, label];
    if (effect === null || state === 'failed') return [...start, '–', '–', '–', reason];
    const { outage, errors, worstLatencyMs, backSeconds } = effect;
    const back =
      outcome === 'passed' ? secondsText(backSeconds!) : outcome === 'failed' ? 'not recovered' : outcome;
    return [
      ...start,
      outage === undefined ? '–' : outageCell(outage),
      formatCount(errors),
      worstLatencyMs === null ? '–' : formatLatencyMs(worstLatencyMs),
      measuredWith === undefined ? back : `${back} †`,
    ];
  });
  return [['at', 'fault', 'outage', 'errors', 'worst latency', 'recovery'], ...rows];
}

/** Explains the mark that `faultTable` uses, if it does. */
export function faultTableNotes(faults: readonly FaultReport[]): string[] {
  return faults.some(({ measuredWith }) => measuredWith !== undefined)
    ? [
        '† Faults followed each other before the load recovered, so errors, latency and recovery include the later ones.',
      ]
    : [];
}

function lineOf(fault: FaultReport): string {
  const { label, state, message, fromSeconds, toSeconds, undoneFromSeconds, kind, effect } = fault;
  const { outcome, reason } = recoveryOf(fault);
  const parts: string[] = [];
  if (state === 'failed') parts.push(`FAILED: ${message}`);
  if (state === 'cut-short') parts.push('cut short by the end of the run');
  if (kind === 'kill' && state !== 'failed' && undoneFromSeconds !== undefined && toSeconds !== null) {
    const [down, starting] = [undoneFromSeconds - fromSeconds, toSeconds - undoneFromSeconds];
    parts.push(`down for ${down.toFixed(1)} s, ready ${starting.toFixed(1)} s after its start`);
  }
  // "No errors" would suggest that the store survived a fault that never took place.
  if (effect !== null && (state !== 'failed' || effect.errors > 0)) parts.push(...effectTexts(effect));
  if (state !== 'failed') parts.push(outcome === 'inconclusive' ? `inconclusive: ${reason}` : reason);
  return `  ${fromSeconds.toFixed(1)} s  ${label}: ${parts.join('; ')}`;
}

function effectTexts(effect: NonNullable<FaultReport['effect']>): string[] {
  const { beforePerSecond, depth, errors, firstErrorSeconds, worstLatencyMs } = effect;
  const first = firstErrorSeconds === null ? '' : `, the first after ${firstErrorSeconds.toFixed(2)} s`;
  // The line ends with the reason for an inconclusive recovery, so the outage need not repeat it.
  const texts = [
    ...(effect.outage === undefined
      ? []
      : [outagePhrase(effect.outage).replace(` (${effect.inconclusive})`, '')]),
    errors === 0 ? 'no errors' : `${formatCount(errors)} ${errors === 1 ? 'error' : 'errors'}${first}`,
  ];
  if (worstLatencyMs !== null) texts.push(`worst latency ${formatLatencyMs(worstLatencyMs)}`);
  if (beforePerSecond !== null && depth !== null)
    texts.push(`throughput down to ${percent(depth)} of ${formatCount(beforePerSecond)}/s`);
  return texts;
}
