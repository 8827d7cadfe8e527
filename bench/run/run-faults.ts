// The faults of one run: sends each to the part that injects it, and follows the cluster's leaders meanwhile.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Topology } from '../../results/fault-schema.js';
import type { BenchPlan } from '../config/bench-plan.js';
import { type FaultOutcome, FaultRunner, type Undo } from '../faults/fault-runner.js';
import { performCommand } from '../faults/perform-command.js';
import { isProxyFault, nodeText, type PlannedFault, type ProxyFault } from '../faults/planned-fault.js';
import { formatEndpoint } from '../formats.js';
import type { RunWatch } from '../live/run-watch.js';
import { performFault } from '../stores/perform-fault.js';
import { RoleWatch } from '../stores/role-watch.js';
import type { StartedStore } from '../stores/started-store.js';
import type { RunFiles } from './run-files.js';

/** Roles are polled less often in a run without faults, where the polls would only be extra load. */
const rolePollMs = { withFaults: 100, without: 1000 };
/** These waits are in addition to ten failure timeouts. Sentinel takes up to 20 s to demote an old master. */
const claimMsMax = 10_000;
const settleMsMax = 30_000;

export interface RunFaultsOptions {
  plan: BenchPlan;
  /** Undefined unless rkv started the store. */
  store: StartedStore | undefined;
  /** Undefined unless the plan has a `delay` or `reset` fault. */
  proxies?: { perform(fault: ProxyFault): Promise<Undo | undefined> } | undefined;
  watch?: RunWatch | undefined;
  note(line: string): void;
}

export class RunFaults {
  readonly #options: RunFaultsOptions;
  readonly #folder: string;
  readonly #runner: FaultRunner;
  readonly #roles: RoleWatch | undefined;

  /** `folder` receives the output of commands. */
  constructor(options: RunFaultsOptions, folder: string) {
    const { plan, store, note, watch } = options;
    this.#options = options;
    this.#folder = folder;
    const count = (): number => store?.nodes.length ?? 1;
    const role = store?.topology?.role;
    const roles =
      role &&
      new RoleWatch({
        nodes: count(),
        role,
        onChange: ({ atSeconds, node, role }) => {
          note(
            `At ${atSeconds.toFixed(1)} s: ${node} ${role === 'leader' ? 'became leader' : 'stepped down'}`,
          );
          this.#showTopology();
        },
      });
    this.#roles = roles;
    this.#runner = new FaultRunner({
      faults: plan.faults,
      actions: { perform: (fault, number) => this.#perform(fault, number) },
      nodes: {
        count,
        waitMsMax: claimMsMax + this.#timeoutsMs,
        ...(roles && { roles: (nodes) => roles.ask(nodes) }),
      },
      note,
      onChange: (outcomes) => watch?.faults(outcomes),
    });
  }

  get outcomes(): readonly FaultOutcome[] {
    return this.#runner.outcomes;
  }

  /** Undefined unless the store is a cluster of `--store`. */
  get topology(): Topology | undefined {
    const { topology, nodes = [] } = this.#options.store ?? {};
    if (topology === undefined) return undefined;
    return {
      nodes: nodes.map((address, node) => ({
        name: nodeText(node),
        address: formatEndpoint(address),
        role: this.#roles?.initial[node] ?? null,
      })),
      failureTimeoutMs: topology.failureTimeoutMs,
      failureSettings: [...topology.failureSettings],
      roleChanges: [...(this.#roles?.changes ?? [])],
    };
  }

  /** Reads the roles that the nodes start with. */
  async open(): Promise<void> {
    await this.#roles?.ask();
  }

  /** Call this after the live page has begun. `startedMs` is the start of the run on the `performance.now()` clock. */
  begin(startedMs: number): void {
    const { plan, watch } = this.#options;
    const mayHaveFaults = plan.faults.length > 0 || watch !== undefined;
    this.#roles?.begin(startedMs, mayHaveFaults ? rolePollMs.withFaults : rolePollMs.without);
    this.#runner.begin(startedMs);
    this.#showTopology();
  }

  add(fault: PlannedFault): void {
    this.#runner.add(fault);
  }

  /** Undoes the faults that are still active. It never rejects, and may be called more than once. */
  end(): Promise<FaultOutcome[]> {
    return this.#runner.end();
  }

  /**
   * Waits until no deposed leader is left. Such a node still has the writes that the cluster is about to discard, so
   * reading from it would hide their loss. Resolves with the problem if one is left at the deadline.
   */
  async settle(signal: AbortSignal): Promise<string | undefined> {
    const roles = this.#roles;
    if (roles === undefined) return undefined;
    const expected = Math.max(1, roles.initial.filter((role) => role === 'leader').length);
    const waitMs = settleMsMax + this.#timeoutsMs;
    const deadlineMs = performance.now() + waitMs;
    for (let isFirst = true; !signal.aborted; isFirst = false) {
      const { leaders } = await roles.ask();
      if (leaders.length <= expected) break;
      const names = leaders
        .toSorted((a, b) => a - b)
        .map(nodeText)
        .join(', ');
      if (performance.now() > deadlineMs)
        return `${names} were all still leaders ${waitMs / 1000} s after the load`;
      if (isFirst) this.#options.note(`Waiting for the old leader to step down (leaders: ${names}) ...`);
      await sleep(rolePollMs.withFaults);
    }
    return undefined;
  }

  /** Saves the nodes' logs, which explain a failover and would be deleted with the store. */
  saveLogs(files: Pick<RunFiles, 'attempt'>): void {
    const { store } = this.#options;
    const isEventful = this.outcomes.length > 0 || store?.lost.length || this.#roles?.changes.length;
    for (const { file, text } of (isEventful && store?.logs?.()) || [])
      if (text !== '') files.attempt(file, () => writeFileSync(join(this.#folder, file), text));
  }

  /** Stops following the roles. */
  close(): void {
    this.#roles?.end();
  }

  get #timeoutsMs(): number {
    return 10 * (this.#options.store?.topology?.failureTimeoutMs ?? 0);
  }

  #showTopology(): void {
    const { topology } = this;
    if (topology !== undefined) this.#options.watch?.topology(topology);
  }

  async #perform(fault: PlannedFault, number: number): Promise<Undo | undefined> {
    const { store, proxies } = this.#options;
    if (fault.kind === 'command') {
      // A started store has random ports, which a command could not know otherwise.
      const variables = store && { RKV_NODES: store.nodes.map(formatEndpoint).join(' ') };
      return performCommand(fault, number, this.#folder, variables);
    }
    if (isProxyFault(fault)) {
      if (proxies === undefined) throw new Error('this run has no proxy; plan the fault with --fault');
      return proxies.perform(fault);
    }
    return performFault(store!.control, fault);
  }
}
