/**
 * Runs two services through planned changes, and in half of the seeds also through faults. Without faults, the
 * run checks the promise for planned changes (I66, I67) and every read and query (I68, I69). With faults, it
 * checks the reads and queries after everything has healed.
 */
import { RandomStream } from '../cluster/random-stream.js';
import type { SimulatedCluster } from '../cluster/simulated-cluster.js';
import { ClientLoad } from '../planned/client-load.js';
import { type OnLog, settledCluster, violationsOf } from '../planned/planned-run.js';
import { drawPlannedSettings, type PlannedSettings } from '../planned/planned-settings.js';
import type { PlannedResult, Violation } from '../runs/run-result.js';
import { checkedServices } from './checked-services.js';
import { judgeCalls } from './judge-calls.js';
import { ServiceLoad } from './service-load.js';

export const faultKinds = ['crash', 'partition', 'cut-link', 'pause', 'reset'] as const;
type FaultKind = (typeof faultKinds)[number];

export interface ServiceSettings extends PlannedSettings {
  /** Each fault happens during the change with the same index, or after it if the ring does not change. */
  readonly faults: readonly FaultKind[];
}

const calmMs = 200;

export function drawServiceSettings(seed: number): ServiceSettings {
  const random = new RandomStream(seed, 'services');
  // A pipeline's calls on one key run one after another, which takes several round trips.
  const drawn = { ...drawPlannedSettings(seed), shutdownDelayMs: 500 };
  if (random.chance(0.5)) return { ...drawn, faults: [] };
  const quorum = random.pick([
    { n: 3, r: 2, w: 2 },
    { n: 3, r: 2, w: 2 },
    { n: 3, r: 1, w: 1 },
  ]);
  const consistency = quorum.w > 1 ? drawn.consistency : 'sloppy';
  const faults = drawn.changes.map(() => random.pick(faultKinds));
  return { ...drawn, quorum, consistency, members: random.pick([3, 4, 5]), faults };
}

export function runServices(settings: ServiceSettings, onLog: OnLog = () => {}): PlannedResult {
  const { seed, quorum, consistency, storage, faults } = settings;
  const random = new RandomStream(seed, 'service run');
  const misuses: Violation[] = [];
  const services = checkedServices(quorum.n, (message) =>
    misuses.push({ id: 'I70', message, atMs: 0, notPromised: undefined }),
  );
  const { cluster, operator } = settledCluster(settings, random, { services, onLog });
  const losesState = settings.changes.some(
    (kind) => kind === 'new-disk' || (kind === 'restart' && storage === 'memory'),
  );
  const calls = new ServiceLoad({
    cluster,
    random: random.fork('load'),
    // A member that restarts without its data loses the keys of which it has the only replica.
    services: losesState ? ['many'] : ['many', 'one'],
    quorumN: consistency === 'sloppy' && faults.length === 0 ? quorum.n : 0,
  });
  const load = new ClientLoad({
    cluster,
    random: random.fork('clients'),
    readyMembers: () => operator.readyMembers(),
    scriptOf: () => calls.script(),
  });
  const changes: string[] = [];
  const mayLose = new Set<string>();
  const violations = violationsOf(cluster, () => {
    cluster.run(calmMs);
    for (const [index, kind] of settings.changes.entries()) {
      let fault = faults[index];
      const inject = () => {
        if (fault === undefined) return;
        if (fault === 'crash') for (const service of exposedToCrash(cluster, quorum.w)) mayLose.add(service);
        injectFault(cluster, fault, operator.members, random);
        changes.push(`+${fault}`);
        fault = undefined;
      };
      if (kind === 'join' || kind === 'replace') load.ask(calls.brought(), operator.nextSpare());
      if (operator.make(kind, inject)) changes.push(kind);
      inject();
      operator.settle();
    }
    cluster.run(calmMs);
    load.finish();
    // The replicas pass on the last writes of a member that has failed within a few ticks.
    operator.settle();
    const last = load.ask(calls.last(load.requests));
    return [
      ...misuses.slice(0, 1),
      ...judgeCalls({ requests: load.requests, last, hadFaults: faults.length > 0, mayLose: [...mayLose] }),
    ];
  });
  return { violations, changes, requests: load.requests.length, simulatedMs: cluster.nowMs };
}

/** Returns the services of which some acknowledged calls may be on one member only. */
function exposedToCrash(cluster: SimulatedCluster, w: number): string[] {
  const { owners, ringSize } = cluster.ring;
  const isCrowded = owners.some((owner, at) =>
    [1, 2].every((step) => owners[(at + step) % ringSize] === owner),
  );
  return w === 1 || isCrowded ? ['one', 'many'] : ['one'];
}

/** Injects a fault, lets the load run against it, and heals it. */
function injectFault(
  cluster: SimulatedCluster,
  fault: FaultKind,
  members: readonly number[],
  random: RandomStream,
): void {
  cluster.run(random.between(0, 1500));
  const present = members.filter((member) => cluster.truth.isIn(member));
  const [victim, ...others] = random.shuffled(present) as [number, ...number[]];
  if (fault === 'crash') cluster.crash(victim);
  else if (fault === 'pause') cluster.freeze(victim);
  else if (fault === 'reset') cluster.network.breakOf(victim);
  else if (fault === 'cut-link') for (const other of others.slice(0, 1)) cluster.cut(victim, other);
  else {
    const side = [victim, ...others.splice(0, random.below(2))];
    for (const one of side) for (const other of others) cluster.cut(one, other);
  }
  cluster.run(random.pick([30, 1000, 3000, 6000]));
  cluster.heal();
  cluster.thaw(victim);
  if (fault === 'crash') cluster.restartKnowing(victim, { losesDisk: false });
}
