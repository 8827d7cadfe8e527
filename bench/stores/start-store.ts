// Starts the store of a run: the bundled cluster, or the program that `--store` names.
import type { BenchPlan } from '../config/bench-plan.js';
import type { PlannedLaunch } from '../config/plan-store.js';
import type { Undo } from '../faults/fault-runner.js';
import type { ClusterFault } from '../faults/index.js';
import { loadStoreDefinition } from './find-store.js';
import { pinGenerator } from './pin-cores.js';
import type { StartedStore } from './started-store.js';
import { StoreNode } from './store-node.js';

interface StartOptions {
  plan: BenchPlan;
  signal: AbortSignal;
  note(line: string): void;
  /** Whether faults that are not in the plan may be injected during the run. */
  mayGetFaults: boolean;
}

/** The allowance for connections that rkv opens in addition to the workers' connections. */
const spareConnections = 20;

/** Resolves with undefined if the plan uses a store that is already running. */
export async function startStore(options: StartOptions): Promise<StartedStore | undefined> {
  const { plan, note, mayGetFaults } = options;
  const { store, cluster, faults } = plan;
  if (store?.launch !== undefined) return launchStore(store.label, store.launch, options);
  if (cluster === undefined) return undefined;
  note(`Starting ${cluster.nodes === 1 ? '1 server' : `${cluster.nodes} servers`} ...`);
  // Import on demand, so that other runs do not load the server's code.
  const { startBundledCluster } = await import('./bundled-cluster.js');
  return startBundledCluster({ cluster, faults, mayGetFaults }, (name) =>
    note(`Server ${name} has stopped unexpectedly.`),
  );
}

async function launchStore(
  label: string,
  launch: PlannedLaunch,
  { plan, signal, note }: StartOptions,
): Promise<StartedStore> {
  note(`Starting ${label} ...`);
  const definition = await loadStoreDefinition(launch.definition);
  const lost: string[] = [];
  let pinned = launch.pin ? pinGenerator(plan.threads) : undefined;
  const pinning = pinned && { store: pinned.store, generator: pinned.generator };
  const nodes: StoreNode[] = [];
  const stop = async (): Promise<void> => {
    pinned?.release();
    pinned = undefined;
    await Promise.all(nodes.map((node) => node.stop()));
  };
  try {
    const shared = plan.threads * (plan.connectionsPerServer ?? 1);
    const node = await StoreNode.start({
      ...{ definition, program: launch.program, args: launch.args, signal },
      // The count is doubled, because the preload's connections may still be closing when the load connects.
      connections: 2 * Math.max(plan.concurrentWorkers, shared) + spareConnections,
      prefix: pinning && ['taskset', '-c', pinning.store],
      onLost: (report) => {
        lost.push(label);
        note(`The store has stopped unexpectedly: ${report}`);
      },
    });
    nodes.push(node);
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    endpoints: nodes.map(({ options: { host, port } }) => ({ host, port })),
    description: `${label} (started by rkv)`,
    product: definition.name,
    pinning,
    lost,
    pids: () => nodes.map(({ pid }) => pid),
    stop,
    perform: (fault) => performOn(nodes, fault),
  };
}

async function performOn(all: readonly StoreNode[], fault: ClusterFault): Promise<Undo | undefined> {
  const each = async (act: (node: StoreNode) => unknown): Promise<undefined> => {
    await Promise.all(fault.nodes.map((index) => act(all[index]!)));
  };
  const restart = () => each((node) => node.restart());
  switch (fault.kind) {
    case 'kill':
      await each((node) => node.kill());
      return fault.durationMs === null ? undefined : restart;
    case 'restart':
      return restart();
    case 'pause':
      await each((node) => node.signal('SIGSTOP'));
      return () => each((node) => node.signal('SIGCONT'));
    default:
      throw new Error(`${fault.kind} works only on the bundled cluster`);
  }
}
