// Describes outages, so that the terminal, Markdown, charts and pages all agree.
import type { FaultReport, Outage, OutagePeriod } from '../../results/schema.js';
import { stallMs } from './slice-timeline.js';

/** The definition of an outage, as the report prints it. */
export const outageRule = `operations fail or get no reply for ${stallMs / 1000} s; in a full one, none succeeds`;

/** A reason why a fault's outage is a lower bound. It does not apply to the run, which counts both parts. */
export const intoNextFault = 'continued into the next fault';

/** Returns a phrase such as `no outage`, `outage of 2.0 s` or `partial outage of 12.3 s (only put)`. */
export function outagePhrase(outage: Outage): string {
  if (outage.periods.length === 0)
    return outage.uncertain === undefined ? 'no outage' : `outage inconclusive (${outage.uncertain})`;
  return `${isPartial(outage) ? 'partial ' : ''}outage of ${outageLength(outage)}${detailsOf(outage, [])}`;
}

/** Describes an outage under a heading that already says "outage": `none`, or `12.3 s (partial; only put)`. */
export function outageValue(outage: Outage): string {
  if (outage.periods.length === 0)
    return outage.uncertain === undefined ? 'none' : `inconclusive (${outage.uncertain})`;
  return outageLength(outage) + detailsOf(outage, isPartial(outage) ? ['partial'] : []);
}

/** Describes an outage for a narrow column: `none`, `2.0 s`, `≥ 2.9 s (1.5 s full)` or `≈ 4.0 s (partial)`. */
export function outageCell(outage: Outage): string {
  const { seconds, fullSeconds, periods, uncertain } = outage;
  if (periods.length === 0) return uncertain === undefined ? 'none' : 'inconclusive';
  const full = seconds - fullSeconds >= 0.05 ? ` (${secondsText(fullSeconds)} full)` : '';
  return (
    outageLength(outage).replace('at least', '≥').replace('about', '≈') +
    (isPartial(outage) ? ' (partial)' : full)
  );
}

function outageLength({ seconds, lowerBound, uncertain }: Outage): string {
  if (lowerBound !== undefined)
    return `at least ${seconds < 0.05 ? Number(seconds.toPrecision(1)) : seconds.toFixed(1)} s`;
  return `${uncertain === undefined ? '' : 'about '}${secondsText(seconds)}`;
}

export function secondsText(seconds: number): string {
  return seconds > 0 && seconds < 0.05 ? '<0.1 s' : `${seconds.toFixed(1)} s`;
}

function isPartial({ fullSeconds }: Outage): boolean {
  return fullSeconds === 0;
}

function detailsOf(outage: Outage, first: readonly string[]): string {
  const { seconds, fullSeconds, periods, onlyOperations, lowerBound } = outage;
  const count = periods.filter((period, i) => period.fromSeconds !== periods[i - 1]?.toSeconds).length;
  const isMixed = !isPartial(outage) && seconds - fullSeconds >= 0.05;
  const details = [
    ...first,
    ...(count > 1 ? [`in ${count} periods`] : []),
    ...(isMixed ? [`${secondsText(fullSeconds)} full, the rest partial`] : []),
    ...(onlyOperations === undefined ? [] : [`only ${onlyOperations.join(', ')}`]),
    ...(lowerBound === undefined ? [] : [lowerBound]),
  ];
  return details.length === 0 ? '' : ` (${details.join('; ')})`;
}

/**
 * Combines the outages of all faults, counting a period that several faults share only once. Returns undefined
 * if the run had no faults, or is from a version that did not measure outages.
 */
export function combinedOutage(faults: readonly FaultReport[] = []): Outage | undefined {
  const outages = faults.flatMap(({ effect }) => effect?.outage ?? []);
  if (outages.length === 0 && faults.every(({ state }) => state !== 'not-begun')) return undefined;
  const periods: OutagePeriod[] = [];
  for (const period of outages.flatMap((one) => one.periods).sort((a, b) => a.fromSeconds - b.fromSeconds)) {
    const last = periods.at(-1);
    if (last === undefined || period.fromSeconds > last.toSeconds) periods.push({ ...period });
    else if (period.toSeconds <= last.toSeconds) continue;
    else if (period.isFull === last.isFull) last.toSeconds = period.toSeconds;
    else periods.push({ ...period, fromSeconds: last.toSeconds });
  }
  const hit = outages.filter((one) => one.periods.length > 0);
  const hasMissed = faults.some(
    ({ state, effect, unplanned }) => !unplanned && (state === 'failed' || effect === null),
  );
  const uncertain =
    periods.length > 0
      ? hit.find((one) => one.uncertain !== undefined)?.uncertain
      : hasMissed || faults.every(({ state }) => state === 'failed')
        ? 'a fault did not run as planned'
        : outages.find((one) => one.uncertain !== undefined)?.uncertain;
  const lowerBound = hit.find((one) => (one.lowerBound ?? intoNextFault) !== intoNextFault)?.lowerBound;
  const isLimited = hit.length > 0 && hit.every((one) => one.onlyOperations !== undefined);
  const limits = new Set(hit.map((one) => JSON.stringify(one.onlyOperations)));
  return {
    ...outageSeconds(periods),
    periods,
    ...(isLimited && limits.size === 1 && { onlyOperations: hit[0]!.onlyOperations! }),
    ...(lowerBound !== undefined && { lowerBound }),
    ...(uncertain !== undefined && { uncertain }),
  };
}

export function outageSeconds(periods: readonly OutagePeriod[]): Pick<Outage, 'seconds' | 'fullSeconds'> {
  const sum = (own: readonly OutagePeriod[]): number =>
    Number(own.reduce((total, one) => total + one.toSeconds - one.fromSeconds, 0).toFixed(6));
  return { seconds: sum(periods), fullSeconds: sum(periods.filter(({ isFull }) => isFull)) };
}
