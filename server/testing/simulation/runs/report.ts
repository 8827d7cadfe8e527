/**
 * Summarizes runs: the simulated time, the faults, the checked operations, and the situations that were never
 * reached.
 */

import { ProbeCounts, probes } from './probing.js';
import type { FailureExplanation } from './replay.js';
import { failuresOf, type PlannedResult, type RunResult } from './run-result.js';

export class Report {
  readonly #seeds = new Set<number>();
  failedSeeds: number[] = [];
  /** The cause of each failed seed, and how to reproduce it. */
  readonly failures: (FailureExplanation | Pick<FailureExplanation, 'seed' | 'broken' | 'again'>)[] = [];
  simulatedMs = 0;
  events = 0;
  operations = { ok: 0, failed: 0, unknown: 0, acknowledgedWrites: 0 };
  readonly faults = new Map<string, number>();
  readonly probes = new ProbeCounts();
  /** Counts the violations of invariants that were not guaranteed at the time, keyed by `id: reason`. */
  readonly notPromised = new Map<string, number>();

  /** The changes that runs without faults have made, and the requests that they have checked. */
  readonly plannedChanges = new Map<string, number>();
  plannedRequests = 0;

  get seeds(): number {
    return this.#seeds.size;
  }

  addPlanned(seed: number, result: PlannedResult): void {
    this.#addSeed(seed, result);
    this.plannedRequests += result.requests;
    for (const kind of result.changes)
      this.plannedChanges.set(kind, (this.plannedChanges.get(kind) ?? 0) + 1);
  }

  #addSeed(seed: number, result: RunResult | PlannedResult): void {
    this.#seeds.add(seed);
    if (failuresOf(result).length > 0 && !this.failedSeeds.includes(seed)) this.failedSeeds.push(seed);
    this.simulatedMs += result.simulatedMs;
  }

  add(result: RunResult): void {
    this.#addSeed(result.settings.seed, result);
    this.events += result.events;
    const { operations } = result;
    this.operations.ok += operations.ok;
    this.operations.failed += operations.failed;
    this.operations.unknown += operations.unknown;
    this.operations.acknowledgedWrites += operations.acknowledgedWrites;
    for (const [kind, count] of result.faults) this.faults.set(kind, (this.faults.get(kind) ?? 0) + count);
    this.probes.add(result.probes);
    for (const { id, notPromised } of result.violations) {
      if (notPromised === undefined) continue;
      const what = `${id}: ${notPromised}`;
      this.notPromised.set(what, (this.notPromised.get(what) ?? 0) + 1);
    }
  }

  /** Formats the report for the terminal. `elapsedMs` is wall-clock time and `cpuMs` is CPU time. */
  lines(elapsedMs: number, cpuMs: number): string[] {
    const hours = this.simulatedMs / 3_600_000;
    const { ok, failed, unknown, acknowledgedWrites } = this.operations;
    const byCount = (counts: ReadonlyMap<string, number>) =>
      [...counts].sort((a, b) => b[1] - a[1]).map(([name, count]) => `${name} ${number(count)}`);
    const missing = this.probes.missing();
    const faultLines = [
      `requests: ${number(ok)} ok, ${number(failed)} definitely failed, ${number(unknown)} unknown; ` +
        `${number(acknowledgedWrites)} acknowledged writes checked`,
      `faults: ${byCount(this.faults).join(', ') || 'none'}`,
      `situations reached: ${byCount(this.probes.counts).join(', ') || 'none'}`,
      ...(missing.length === 0 ? [] : [`never reached: ${missing.join(', ')}`]),
      ...byCount(this.notPromised).map((what) => `violated while not guaranteed: ${what} times`),
    ];
    const changes = byCount(this.plannedChanges).join(', ') || 'none';
    const plannedLine = `planned changes: ${changes}; ${number(this.plannedRequests)} requests checked`;
    return [
      `${number(this.seeds)} seeds, ${hours.toFixed(2)} simulated hours in ${(elapsedMs / 1000).toFixed(1)} s ` +
        `(${number(this.simulatedMs / cpuMs)} times the CPU time), ${number(this.events)} events`,
      ...(this.events === 0 ? [] : faultLines),
      ...(this.plannedRequests === 0 ? [] : [plannedLine]),
      this.failedSeeds.length === 0
        ? 'no promise was broken'
        : `BROKEN in ${this.failedSeeds.length} of ${this.seeds} seeds: ${this.failedSeeds.slice(0, 20).join(' ')}`,
    ];
  }

  json(elapsedMs: number, cpuMs: number): Record<string, unknown> {
    return {
      seeds: this.seeds,
      failedSeeds: this.failedSeeds,
      failures: this.failures,
      simulatedHours: this.simulatedMs / 3_600_000,
      elapsedMs,
      cpuMs,
      events: this.events,
      operations: this.operations,
      faults: Object.fromEntries(this.faults),
      plannedChanges: Object.fromEntries(this.plannedChanges),
      plannedRequests: this.plannedRequests,
      probes: Object.fromEntries(
        Object.keys(probes).map((name) => [name, this.probes.counts.get(name as keyof typeof probes) ?? 0]),
      ),
      neverReached: this.probes.missing(),
      notPromised: Object.fromEntries(this.notPromised),
    };
  }
}

function number(value: number): string {
  return Math.round(value).toLocaleString('en-US');
}
