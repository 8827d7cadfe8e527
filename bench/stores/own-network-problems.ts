// Finds what cannot work in a run with a partition, whose network namespace has no route to the host.
import { statSync } from 'node:fs';
import { ConfigurationError } from '../../platform/configuration-error.js';
import type { BenchPlan } from '../config/bench-plan.js';
import { needOwnNetwork } from '../faults/index.js';
import { isInOwnNetwork } from './own-network.js';

const isolated = 'cannot be reached from the network namespace of a run with a partition';

/** Warns about the settings that connect to something outside of the run. The run itself still works. */
export function isolationNotes({ faults, sinks, serverMetrics }: BenchPlan): string[] {
  if (!needOwnNetwork(faults)) return [];
  const hasCollector = sinks.some(({ kind }) => kind === 'otlp');
  return [
    ...(hasCollector ? [`An OTLP collector ${isolated}; use a prometheus or jsonl sink.`] : []),
    ...(serverMetrics.length > 0 ? [`A --server-metrics URL ${isolated}, so it will have no data.`] : []),
  ];
}

/** The command is run again inside the namespace, so it must be able to read its input twice. */
export function checkRereadable({ trace }: BenchPlan): void {
  if (trace === undefined || statSync(trace.file).isFile()) return;
  const message =
    'a run with a partition reads it twice, which a pipe does not allow; save it to a file first';
  throw new ConfigurationError([{ path: 'trace', message }]);
}

/** Throws if the plan has a partition, but the command did not create a network namespace for it. */
export function checkOwnNetwork({ faults }: BenchPlan): void {
  if (!needOwnNetwork(faults) || isInOwnNetwork()) return;
  const message =
    'a partition needs a network namespace, which only the rkv command creates; use that, or a pause instead';
  throw new ConfigurationError([{ path: 'faults', message }]);
}
