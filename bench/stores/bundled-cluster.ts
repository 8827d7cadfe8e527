// The cluster that rkv starts for a run when no endpoint is set: real server processes on free loopback ports, and the
// faults that are done to them. They end with the run, however it ends. Nothing else in bench/ knows the server, and this
// file is loaded only when a run needs it: the server's code takes 15 MB of memory.
import { type ChildProcess, spawn } from 'node:child_process';
import { type LocalCluster, startLocalCluster } from '../../server/process/local-cluster.js';
import { ServerError } from '../../server/server-error.js';
import type { PlannedCluster } from '../config/bench-plan.js';
import type { Undo } from '../faults/fault-runner.js';
import { type ClusterFault, needOwnNetwork, type PlannedFault } from '../faults/index.js';
import { ProcessTimes } from '../probes/machine-watch.js';
import { cutOff } from './own-network.js';

export interface BundledCluster {
  endpoints: { host: string; port: number }[];
  description: string;
  /** Names of the servers that ended by themselves, not by a fault. */
  readonly lost: readonly string[];
  /** Processor time of all servers so far; null where the system does not tell. */
  cpuMs(): number | null;
  stop(): Promise<void>;
  /** Resolves when the fault is done, with what undoes it. Rejects with an Error that says why it cannot be done. */
  perform(fault: ClusterFault): Promise<Undo | undefined>;
}

interface ClusterRequest {
  cluster: PlannedCluster;
  faults: readonly PlannedFault[];
  /** Faults may be added while the run lasts. */
  mayGetFaults: boolean;
}

export async function startBundledCluster(
  { cluster: plan, faults, mayGetFaults }: ClusterRequest,
  onLost: (name: string) => void,
): Promise<BundledCluster> {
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
  const times = new ProcessTimes();
  const size = nodes === 1 ? '1 node' : `${nodes} nodes`;
  return {
    endpoints: cluster.members.map(({ host, clientPort }) => ({ host, port: clientPort })),
    description: [`bundled cluster: ${size}, ring of ${ringSize}, n=${n} r=${r} w=${w}`, ...how].join(', '),
    lost,
    cpuMs: () => times.cpuMs(cluster.members.map(({ pid }) => pid)),
    stop: () => cluster.stop(),
    perform: (fault) => faultActions[fault.kind]({ cluster, killed }, fault),
  };
}

function durabilityOf(kind: PlannedCluster['durability']) {
  return kind === 'batch' ? { kind, windowMs: 100 } : { kind };
}

/**
 * Servers that will be started again keep their ports below those that systems assign by themselves, so that nobody else
 * gets them in the meantime.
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
      // The code depends on which of the servers failed first.
      const isTaken = error instanceof ServerError && /in use/.test(error.message);
      if (!isTaken || attempt === attemptsMax) throw error;
    }
  }
}

interface FaultTarget {
  cluster: LocalCluster;
  killed: Set<number>;
}

/** Each kind of fault: resolves when it is done, with what undoes it. */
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
 * A stopped server does not notice that its launcher is gone. This small process does, however the launcher ends, since its
 * standard input closes then, and continues the servers; those find their launcher gone and end.
 */
class PauseGuard {
  readonly #process: ChildProcess;

  constructor(pids: readonly number[]) {
    const script = `read _; kill -CONT ${pids.join(' ')}`;
    this.#process = spawn('sh', ['-c', script], { stdio: ['pipe', 'ignore', 'ignore'], detached: true });
    this.#process.on('error', () => {});
    this.#process.stdin?.on('error', () => {});
  }

  /** The servers have been continued already. */
  end(): void {
    this.#process.kill('SIGKILL');
  }
}
