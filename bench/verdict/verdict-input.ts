// What a verdict is based on, and the parts of its reasons: what to do comes first, then what was found.
import type {
  AgentReport,
  ErrorCount,
  LatencyStatistics,
  MachineLoad,
  OperationStatistics,
  RunEnd,
  ScheduleOutcome,
  SteadyState,
  Verification,
} from '../../results/schema.js';
import type { Silence } from '../statistics/index.js';

export interface VerdictInput {
  ok: number;
  failed: number;
  /** Operations of warm-up and cool-down. */
  unmeasured: number;
  /** By name. */
  operations: Readonly<Record<string, Pick<OperationStatistics, 'ok' | 'missing'>>>;
  /** The plan, or its copy in results.json; for advice about reads that find nothing. */
  load?: { operations: readonly { name: string; command?: unknown }[]; preload?: unknown };
  errors: readonly ErrorCount[];
  end: RunEnd;
  /** It has not ended: that it is short means nothing yet. */
  isRunning?: boolean;
  /** null when no duration was planned. */
  plannedSeconds: number | null;
  measuredSeconds: number;
  /** The time before the measured phase. Times in a verdict include it, as those of the charts do. */
  warmUpSeconds: number;
  /** Share of the time in which the busiest load thread worked, 0 to 1. */
  busyShare: number;
  /** Servers of the bundled cluster that ended during the run. */
  serversLost: readonly string[];
  workers: number;
  /** The number of workers whose keys were used up. */
  keylessWorkers: number;
  responseTimeMs: LatencyStatistics | null;
  serviceTimeMs: LatencyStatistics | null;
  /** null in a closed loop. */
  scheduleLagMs: LatencyStatistics | null;
  /** How late the machine wakes a sleeping thread (p99). */
  wakeLateMs?: number;
  schedule: ScheduleOutcome | null;
  /** For 99 % of the time, event loops were late by no more than this. */
  loopDelayP99Ms: number;
  /** Share of all processors in use, by any program; null where the system does not report it. */
  machineCpuShare: number | null;
  /** The machine of a run without agents; undefined where it could not be measured. */
  machineLoad: MachineLoad | undefined;
  reportIntervalMs: number;
  /** Machines that made the load, where there were several. */
  agents: readonly AgentReport[];
  /** The plan asks for a load that does not change, and for no faults. */
  isSteadyLoad: boolean;
  steadyState: SteadyState;
  /** Spans without a success that no fault explains. */
  silences: readonly Silence[];
  /** Of a verified run. */
  verification: Verification | undefined;
}

export interface Reason {
  /** What the user can do about it. */
  mend: string;
  found: string;
}

/** A sentence for each thing to do, with all that was found for it. */
export function sentences(reasons: readonly Reason[]): string[] {
  const found = new Map<string, string[]>();
  for (const { mend, found: one } of reasons) found.set(mend, [...(found.get(mend) ?? []), one]);
  return [...found].map(([mend, all]) => `${mend}: ${[...new Set(all)].join(', and ')}`);
}

export const otherMachine = 'Stop other programs, or let the load come from another machine';

export function percent(share: number): string {
  const value = share * 100;
  return `${value < 10 ? Number(value.toPrecision(2)) : Math.round(value)} %`;
}

/** The most frequent codes, over all operations. */
export function errorText(errors: readonly ErrorCount[]): string {
  const counts = new Map<string, number>();
  for (const { code, count } of errors) counts.set(code, (counts.get(code) ?? 0) + count);
  const byCount = [...counts].sort((a, b) => b[1] - a[1]);
  const named = byCount.slice(0, 3).map(([code, count]) => `${count} ${code}`);
  return [...named, ...(byCount.length > 3 ? ['others'] : [])].join(', ');
}
