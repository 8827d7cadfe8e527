// Starts the cluster that a run uses when no endpoint is set, and injects faults into it. The servers are
// real processes on free loopback ports, and they exit with the run however it ends. This file is loaded on
// demand, because the server's code takes 15 MB of memory.
import { type ChildProcess, spawn } from 'node:child_process';
import { type LocalCluster, startLocalCluster } from '../../server/process/local-cluster.js';
import { ServerError } from '../../server/server-error.js';
import type { PlannedCluster } from '../config/bench-plan.js';
import type { Undo } from '../faults/fault-runner.js';
import { type ClusterFault, needOwnNetwork, type PlannedFault } from '../faults/index.js';
import { cutOff } from './own-network.js';
import type { StartedStore } from './started-store.js';

interface ClusterRequest {
  cluster: PlannedCluster;
  faults: readonly PlannedFault[];
  /** Whether faults may be injected during the run. */
  mayGetFaults: boolean;
}

export async function startBundledCluster(
  { cluster: plan, faults, mayGetFaults }: ClusterRequest,
  onLost: (name: string) => void,
): Promise<StartedStore> {
  const { nodes, ringSize, n, r, w, consistency, dataDir, durability } = plan;
  const lost: string[] = [];
  /** Servers that a fault has killed. */
  const killed = new Set<number>();
  const data =
    dataDir === undefined ? undefined : { directory: dataDir, durability: durabilityOf(durability) };
  const cluster: LocalCluster = await startSomewhere(mayGetFaults || faults.length > 0, (basePort) =>
    startLocalCluster({
      ...{ nodes, ringSize, n, r, w, consistency, basePort, data },
      ownHosts: needOwnNetwork(faults),
      onExit: (index) => {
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
  return {
    endpoints: cluster.members.map(({ host, clientPort }) => ({ host, port: clientPort })),
    description: [`bundled cluster: ${size}, ring of ${ringSize}, n=${n} r=${r} w=${w}`, ...how].join(', '),
    lost,
    product: 'rkv',
    pids: () => cluster.members.map(({ pid }) => pid),
    stop: () => cluster.stop(),
    perform: (fault) => faultActions[fault.kind]({ cluster, killed }, fault),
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

interface FaultTarget {
  cluster: LocalCluster;
  killed: Set<number>;
}

/** Each action injects one kind of fault and resolves with a function that undoes it. */
const faultActions: Readonly<
  Record<ClusterFault['kind'], (target: FaultTarget, fault: ClusterFault) => Promise<Undo | undefined>>
> = {
  kill: async ({ cluster, killed }, { nodes, durationMs }) => {
    for (const node of nodes) killed.add(node);
    await Promise.all(nodes.map((node) => cluster.kill(node, 'SIGKILL')));
    return durationMs === null ? undefined : () => restart({ cluster, killed }, nodes);
  },
  restart: async (target, { nodes }) => {
    await restart(target, nodes);
    return undefined;
  },
  pause: async ({ cluster }, { nodes }) => {
    const guard = new PauseGuard(nodes.map((node) => cluster.members[node]!.pid));
    await Promise.all(nodes.map((node) => cluster.kill(node, 'SIGSTOP')));
    return async () => {
      await Promise.all(nodes.map((node) => cluster.kill(node, 'SIGCONT')));
      guard.end();
    };
  },
  join: async ({ cluster }) => {
    await cluster.join();
    return undefined;
  },
  leave: async ({ cluster }, { nodes }) => {
    for (const node of nodes) await cluster.leave(node);
    return undefined;
  },
  partition: async ({ cluster: { members } }, { nodes }) => {
    const hosts = members.map(({ host }) => host);
    return cutOff(
      hosts.filter((_, node) => nodes.includes(node)),
      hosts.filter((_, node) => !nodes.includes(node)),
    );
  },
};

async function restart({ cluster, killed }: FaultTarget, nodes: readonly number[]): Promise<void> {
  const restarted = nodes.map(async (node) => {
    await cluster.restart(node);
    killed.delete(node);
  });
  await Promise.all(restarted);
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
