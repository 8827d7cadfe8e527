// Chooses what to profile in one run, and with which profiler.
import { realpathSync } from 'node:fs';
import { RkvError, reasonOf } from '../../../platform/rkv-error.js';
import { allowInlining } from '../../../platform/v8-flags.js';
import type { Profile } from '../../../results/profile.js';
import type { Results } from '../../../results/schema.js';
import { type Stacks, sumOf } from '../../../results/stacks.js';
import { loadText, storeText } from '../../../results/text/run-subject.js';
import { type BenchPlan, startsStore } from '../../config/bench-plan.js';
import type { ProfileWish } from '../../config/profile-flags.js';
import { mayBeInProcess } from '../../load/in-process.js';
import { plannedMs } from '../../load/load-plan.js';
import type { LoadHost } from '../../load/load-threads.js';
import type { RunProfiler } from '../../run/run-profiler.js';
import { GuardedFolder } from '../../stores/guarded-folder.js';
import { listeningProcesses } from '../../stores/listening-processes.js';
import { moduleFiles } from '../../stores/module-files.js';
import { processTree } from '../../stores/process-tree.js';
import type { RuntimeOptions } from '../../stores/runtime-options.js';
import type { StartedStore } from '../../stores/started-store.js';
import type { SeriesRun } from '../series/series.js';
import { NodeRecorder } from './node-recorder.js';
import { PerfRecorder } from './perf-recorder.js';
import type { Recorder, Recording } from './recorder.js';
import { noProfile, saveProfile } from './save-profile.js';

/** A sample of perf takes 16 KB, so longer runs are sampled less often. Odd periods avoid lockstep with timers. */
const sampling = { periodUsMin: 331, perCore: 9973, assumedMs: 20_000 };

export function subjectOf(runs: readonly SeriesRun[], wish: ProfileWish): Profile['subject'] {
  const measuresDriver = ({ plan, found, isClient }: SeriesRun) =>
    isClient || mayBeInProcess(plan, found.driver);
  return wish === 'driver' || runs.some(measuresDriver) ? 'driver' : 'store';
}

function periodUsOf(plan: BenchPlan): number {
  const runMs = Number.isFinite(plannedMs(plan)) ? plannedMs(plan) : sampling.assumedMs;
  return Math.max(sampling.periodUsMin, Math.round((runMs * 1000) / sampling.perCore));
}

export class Profiler implements RunProfiler {
  readonly subject: Profile['subject'];
  /** After the run: the time per operation, unless there was a failure. */
  recording: Recording = { stacks: new Map(), notes: [] };
  /** Says why there is no profile, and what to do. */
  failure: string | undefined;
  readonly #threadStacks: Stacks[] = [];
  readonly #node = new NodeRecorder();
  #folder: GuardedFolder | undefined;
  #recorder: Recorder | undefined;
  #hasSameProcesses = (): boolean => true;

  constructor(subject: Profile['subject']) {
    this.subject = subject;
  }

  open(plan: BenchPlan): Promise<RuntimeOptions | undefined> {
    return this.#attempt(async () => {
      if (plan.agents !== undefined) throw new RkvError('agents generate the load. Profile without them');
      if (this.subject === 'driver') return void allowInlining(false);
      this.#folder = new GuardedFolder();
      if (!startsStore(plan)) return undefined;
      return { NODE_OPTIONS: await this.#node.listen(this.#folder.path) };
    });
  }

  async start(plan: BenchPlan, store: StartedStore | undefined): Promise<void> {
    if (this.subject === 'driver') return;
    await this.#attempt(async () => {
      const listening = listeningProcesses(plan.endpoints);
      const pids = store?.pids() ?? listening;
      if (store !== undefined)
        this.#hasSameProcesses = () => store.lost.length === 0 && store.pids().join() === pids.join();
      // A script in Node.js may only be the launcher of the server.
      const serving = listening.flatMap((pid) => processTree(pid) ?? pid);
      const hooked = this.#node.pids.filter((pid) => serving.length === 0 || serving.includes(pid));
      if (hooked.length > 0) {
        this.#recorder = this.#node;
        const userFiles = (plan.store?.modules ?? []).flatMap(({ path }) => moduleFiles(path));
        return this.#node.start(
          hooked,
          periodUsOf(plan),
          userFiles.map((file) => realpathSync(file)),
        );
      }
      if (process.platform !== 'linux') throw new RkvError('this store needs perf, which runs only on Linux');
      if (pids.length === 0)
        throw new RkvError(
          "rkv cannot see the store's processes. Let --store start it, run rkv on its machine as its user, or use --profile-driver",
        );
      const perf = new PerfRecorder(this.#folder!.path, pids, periodUsOf(plan));
      this.#recorder = perf;
      return perf.start();
    });
  }

  watching(run: BenchPlan, host: LoadHost): LoadHost {
    if (this.failure !== undefined) return host;
    const { warmUpMs, durationMs } = run;
    const profiling = {
      phaseMs: { from: warmUpMs, to: warmUpMs + durationMs },
      periodUs: this.subject === 'driver' ? periodUsOf(run) : undefined,
    };
    let begun = 0;
    const openThread: LoadHost['openThread'] = (plan) => {
      const thread = host.openThread({ ...plan, profiling });
      thread.on('message', (message) => {
        if (message.kind === 'finished' && message.stacks) this.#threadStacks.push(message.stacks);
        // The phase lasts from its start in the first thread to its end in the last.
        if (message.kind === 'edge' && (message.edge === 'to' || begun++ === 0))
          this.#recorder?.mark(message.edge);
      });
      return thread;
    };
    return { ...host, openThread };
  }

  async stop(): Promise<void> {
    await this.#attempt(async () => {
      if (!this.#hasSameProcesses())
        throw new RkvError(
          'a process of the store exited or started during the run. Profile a run in which none does',
        );
      this.recording = (await this.#recorder?.stop()) ?? { stacks: sumOf(this.#threadStacks), notes: [] };
    });
  }

  async save(folder: string, results: Results): Promise<Profile> {
    const about = { name: 'profile', subject: this.subject };
    const profile = await this.#attempt(() => {
      const { stacks, notes } = this.recording;
      const operations = results.total.ok;
      if (operations === 0) throw new RkvError('no measured operation succeeded');
      if (stacks.size === 0) throw new RkvError('the profiler took no samples. Use a longer or heavier load');
      const measured = `${storeText(results)}: ${loadText(results)}`;
      this.recording = { stacks: sumOf([stacks], 1 / operations), notes, measured };
      return saveProfile(folder, about, [{ label: this.subject, recordings: [this.recording] }]);
    });
    return profile ?? noProfile(about, this.failure!);
  }

  async close(): Promise<void> {
    if (this.subject === 'driver') allowInlining(true);
    await Promise.allSettled([this.#recorder?.close(), this.#node.close()]);
    await this.#folder?.remove().catch(() => {});
  }

  /** Skips the step if an earlier one failed. */
  async #attempt<Result>(step: () => Promise<Result>): Promise<Result | undefined> {
    try {
      return this.failure === undefined ? await step() : undefined;
    } catch (error) {
      this.failure = reasonOf(error);
      return undefined;
    }
  }
}
