// One run from plan to files and charts: starts or finds what the load needs (servers, agents, records in the store), and
// leaves the load itself to MeasuredRun. However it ends, the servers that it started are gone.

import type { RemoteAgents } from '../agents/index.js';
import type { BenchPlan } from '../config/bench-plan.js';
import { workloadHash } from '../config/workload-hash.js';
import { localHost } from '../load/load-threads.js';
import { startSpareWorker } from '../load/load-worker.js';
import { StoreData } from '../store-data/store-data.js';
import type { BundledCluster } from '../stores/bundled-cluster.js';
import { storeDataLines } from '../terminal/console-report.js';
import { drawCharts } from './draw-charts.js';
import { MeasuredRun, type RunOptions, type RunOutcome } from './measured-run.js';
import { checkWorkload } from './prepare-run.js';
import { RunFiles, writeResults } from './run-files.js';
import { RunVerification } from './run-verification.js';
import { warmUpServers } from './warm-up-servers.js';

interface RunBenchOptions extends RunOptions {
  charts: boolean;
  /** Takes the line that says which keys of the store will be written, before they are; `note` by default. */
  onWrites?(line: string): void;
  /** Takes what was measured as soon as it is known, before charts are drawn. */
  onMeasured?(outcome: RunOutcome): void;
}

/**
 * Runs the plan. Undefined when it was interrupted before anything was measured. Rejects with an Error whose
 * `exitCode` says whether the store refused (3) or a load thread died (2); files and servers are in order then too.
 */
export async function runBench(options: RunBenchOptions): Promise<RunOutcome | undefined> {
  const { plan, found, signal, note, onWrites = note } = options;
  await RunFiles.check(plan);
  const hash = workloadHash(plan, await checkWorkload(plan));
  // The first load thread loads its code while the store is made ready.
  const hasWorkers = plan.agents === undefined && !('object' in found.reference);
  const endSpare = hasWorkers ? startSpareWorker() : undefined;
  let cluster: BundledCluster | undefined;
  let agents: RemoteAgents | undefined;
  try {
    cluster = await startCluster(plan, note, options.watch !== undefined).catch((error: unknown) => {
      // Ctrl-C reaches the servers too, and ends those that are still loading.
      if (!signal.aborted) throw error;
      return undefined;
    });
    if (signal.aborted) return undefined;
    if (plan.agents !== undefined) {
      const { reserveAgents } = await import('../agents/index.js');
      const { endpoints } = plan;
      agents = await reserveAgents({ ...plan.agents, endpoints, driver: found.reference, signal, note });
      if (agents === undefined) return undefined;
    }
    const host = agents ?? localHost;
    const served = { ...plan, endpoints: cluster?.endpoints ?? plan.endpoints };
    const unmeasured = { plan: served, driver: found.reference, host, signal, note };
    const verification = plan.verify && new RunVerification(plan.verify);
    const data = new StoreData({
      ...unmeasured,
      found,
      onWrites,
      preload: verification?.preloadOptions(served),
    });
    // The warm-up is not recorded, so it must not overwrite the preloaded records that a verified run checks.
    if (verification !== undefined) await warmUpServers(unmeasured);
    const outcome = await withStoreData(data, note, async () => {
      if (!signal.aborted && verification === undefined) await warmUpServers(unmeasured);
      if (signal.aborted) return undefined;
      return new MeasuredRun({ ...options, plan: served, host, hash, cluster, verification }).run();
    });
    if (outcome === undefined) return undefined;
    options.onMeasured?.(outcome);
    // Other runs may need the agents, and drawing leaves no time to reply to them.
    await agents?.dismiss();
    if (options.charts) await Promise.all([cluster?.stop(), draw(outcome, signal, note)]);
    return outcome;
  } finally {
    await agents?.dismiss();
    await cluster?.stop();
    await endSpare?.();
  }
}

/** Prepares the store, runs the load, and leaves the store as it is meant to be, however the load ends. */
async function withStoreData(
  data: StoreData,
  note: (line: string) => void,
  run: () => Promise<RunOutcome | undefined>,
): Promise<RunOutcome | undefined> {
  let outcome: RunOutcome | undefined;
  try {
    await data.prepare();
    outcome = await run();
  } finally {
    const restored = await data.restore();
    // Without results, nobody would say it later.
    if (outcome === undefined) storeDataLines(restored).forEach(note);
    else if (Object.keys(restored).length > 0) {
      Object.assign(outcome.results, restored);
      await writeResults(outcome.folder, outcome.results);
    }
  }
  return outcome;
}

async function startCluster(
  { cluster, faults }: BenchPlan,
  note: (line: string) => void,
  mayGetFaults: boolean,
): Promise<BundledCluster | undefined> {
  if (cluster === undefined) return undefined;
  note(`Starting ${cluster.nodes === 1 ? '1 server' : `${cluster.nodes} servers`} ...`);
  // Only runs with a cluster of their own load the server's code.
  const { startBundledCluster } = await import('../stores/bundled-cluster.js');
  return startBundledCluster({ cluster, faults, mayGetFaults }, (name) =>
    note(`Server ${name} has stopped unexpectedly.`),
  );
}

/** A chart that fails does not fail the run: it can be drawn again. */
async function draw({ results, folder }: RunOutcome, signal: AbortSignal, note: (line: string) => void) {
  note(
    signal.aborted
      ? 'Interrupted. Drawing charts of what was measured (press Ctrl-C again to skip them) ...'
      : 'Drawing charts ...',
  );
  let chart = 'charts';
  try {
    await drawCharts(folder, (name) => {
      chart = name;
    });
  } catch (error) {
    const reason = `${(error as Error).message}; to draw all charts again, run rkv charts ${folder}`;
    results.unwritten = [...(results.unwritten ?? []), { file: chart, reason }];
    await writeResults(folder, results);
  }
}
