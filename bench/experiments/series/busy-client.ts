// When drivers are the sides, a busy load thread is the thing being measured, and not a flaw of the measurement.
import type { Results } from '../../../results/schema.js';

export function withoutBusyFlaw(results: Results): Results {
  const { kind, reasons, flaws: all = [] } = results.verdict;
  const busy = all.filter(({ code }) => code === 'generator-saturated');
  // The proxy for faults has the same flaw, and is no part of a driver.
  if (busy.length === 0 || results.generator.proxyUtilization !== undefined) return results;
  const flaws = all.filter((flaw) => !busy.includes(flaw));
  const left = reasons.filter(
    (reason) => !busy.some(({ problem }) => reason.toLowerCase().includes(problem.toLowerCase())),
  );
  return { ...results, verdict: { kind: flaws.length === 0 ? 'VALID' : kind, reasons: left, flaws } };
}
