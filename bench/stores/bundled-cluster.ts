// Starts the cluster that a run uses when no endpoint is set, and injects faults into it. The servers are
// real processes on free loopback ports, and they exit with the run however it ends. This file is loaded on
// demand, because the server's code takes 15 MB of memory.
import { type ChildProcess, spawn } from 'node:child_process';
import { type LocalCluster, startLocalCluster } from '../../server/process/local-cluster.js';
import { ServerError } from '../../server/server-error.js';
import type { PlannedCluster } from '../config/bench-plan.js';
import { NoEffectError } from '../faults/fault-runner.js';
import { needOwnNetwork, type PlannedFault } from '../faults/index.js';
import { nodeText } from '../faults/planned-fault.js';
import { cutLinks } from './cut-links.js';
import type { NodeControl, StartedStore } from './started-store.js';

interface ClusterRequest {
  cluster: PlannedCluster;
  faults: readonly PlannedFault[];
  /** Whether faults may be injected during the run. */
  mayGetFaults: boolean;
  nodeOption?: string | undefined;
}

export async function startBundledCluster(
  { cluster: plan, faults, mayGetFaults, nodeOption }: ClusterRequest,
  onLost: (name: string) => void,
): Promise<StartedStore> {
  const { nodes, ringSize, n, r, w, consistency, dataDir, durability } = plan;
  const lost: string[] = [];
  const killed = new Set<number>();
  const down = new Set<number>();
  const data =
    dataDir === undefined ? undefined : { directory: dataDir, durability: durabilityOf(durability) };
  const cluster: LocalCluster = await startSomewhere(mayGetFaults || faults.length > 0, (basePort) =>
    startLocalCluster({
      nodes,
      ringSize,
      n,
      r,
      w,
      consistency,
      basePort,
      data,
      execArgv: nodeOption === undefined ? [] : [nodeOption],
      ownHosts: needOwnNetwork(faults),
      onExit: (index) => {
        down.add(index);
        if (killed.has(index)) return;
        const { name } = cluster.members[index]!;
        lost.push(name);
        onLost(name);
      },
    }),
  );
  const how = [
    ...(consistency === 'sloppy' ? [] : [consistency]),
    ...(dataDir === undefined ? [] : [`on disk (${durability})`]),
  ];
  const size = nodes === 1 ? '1 node' : `${nodes} nodes`;
  const addresses = () => cluster.members.map(({ host, clientPort }) => ({ host, port: clientPort }));
  return {
    endpoints: addresses(),
    get nodes() {
      return addresses();
    },
    description: [`bundled cluster: ${size}, ring of ${ringSize}, n=${n} r=${r} w=${w}`, ...how].join(', '),
    lost,
    product: 'rkv',
    pids: () => cluster.members.map(({ pid }) => pid),
    stop: () => cluster.stop(),
    control: controlOf(cluster, killed, down),
  };
}

function durabilityOf(kind: PlannedCluster['durability']) {
  return kind === 'batch' ? { kind, windowMs: 100 } : { kind };
}

/**
 * Servers that may be restarted use ports below the ephemeral range, so that the system does not assign a
 * server's port to another process while the server is down.
 */
const basePorts = { from: 10_000, to: 30_000 };
const attemptsMax = 20;

async function startSomewhere<T>(isNumbered: boolean, start: (basePort: number) => Promise<T>): Promise<T> {
  if (!isNumbered) return start(0);
  for (let attempt = 1; ; attempt++) {
    const basePort = basePorts.from + Math.floor(Math.random() * (basePorts.to - basePorts.from));
    try {
      return await start(basePort);
    } catch (error) {
      // The error code depends on which server failed first, so the message is checked instead.
      const isTaken = error instanceof ServerError && /in use/.test(error.message);
      if (!isTaken || attempt === attemptsMax) throw error;
    }
  }
}

/** `killed` holds the servers that a fault has killed, and `down` those that have exited for any reason. */
function controlOf(cluster: LocalCluster, killed: Set<number>, down: Set<number>): NodeControl {
  const checkRunning = (nodes: readonly number[]): void => {
    const stopped = nodes.find((node) => down.has(node) || killed.has(node));
    if (stopped !== undefined) throw new NoEffectError(`${nodeText(stopped)} was not running`);
  };
  const signal = async (nodes: readonly number[], name: NodeJS.Signals): Promise<void> => {
    await Promise.all(nodes.map((node) => cluster.kill(node, name)));
  };
  return {
    kill: async (node) => {
      checkRunning([node]);
      killed.add(node);
      return signal([node], 'SIGKILL');
    },
    restart: async (node) => {
      await cluster.restart(node);
      killed.delete(node);
      down.delete(node);
    },
    pause: async (nodes) => {
      checkRunning(nodes);
      const guard = new PauseGuard(nodes.map((node) => cluster.members[node]!.pid));
      await signal(nodes, 'SIGSTOP');
      return async () => {
        await signal(nodes, 'SIGCONT');
        guard.end();
      };
    },
    cutOff: (nodes) => cutLinks({ nodes, hosts: cluster.members.map(({ host }) => host) }),
    join: async () => void (await cluster.join()),
    leave: (node) => cluster.leave(node),
  };
}

/**
 * A helper process that resumes paused servers if rkv exits. A paused server cannot notice that its parent
 * has exited, but the helper can, because its standard input closes. Once resumed, the servers see that their
 * parent is gone and exit.
 */
class PauseGuard {
  readonly #process: ChildProcess;

  constructor(pids: readonly number[]) {
    const script = `read _; kill -CONT ${pids.join(' ')}`;
    this.#process = spawn('sh', ['-c', script], { stdio: ['pipe', 'ignore', 'ignore'], detached: true });
    this.#process.on('error', () => {});
    this.#process.stdin?.on('error', () => {});
  }

  /** Call this after the servers have been resumed. */
  end(): void {
    this.#process.kill('SIGKILL');
  }
}
