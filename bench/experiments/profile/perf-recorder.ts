// Profiles native processes with Linux perf. It samples by CPU time, which needs no hardware counters, and unwinds
// copies of the stack, which needs no frame pointers.
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { RkvError } from '../../../platform/rkv-error.js';
import { oneLine, percent } from '../../../results/format.js';
import { noSymbol, type Stacks, sumOf, totalNs } from '../../../results/stacks.js';
import { monotonicUs } from '../../load/load-loop.js';
import type { Edge } from '../../load/v8-sampler.js';
import { ServerUsage } from '../../stores/probes/process-usage.js';
import { processTree } from '../../stores/process-tree.js';
import type { RuntimeOptions } from '../../stores/runtime-options.js';
import { PerfScript } from './perf-script.js';
import type { Recorder, Recording } from './recorder.js';

/**
 * perf finds the callers of compiled Java methods only through frame pointers. Only Java 9 and newer read this variable,
 * and all of those versions know the option, so it cannot stop a JVM from starting.
 */
export const nativeRuntimeOptions: RuntimeOptions = { JDK_JAVA_OPTIONS: '-XX:+PreserveFramePointer' };

const recordFlags = [
  ...['--event=cpu-clock', '--clockid=monotonic', '--call-graph=dwarf,16384', '--max-size=1G'],
  ...['--no-buildid', '--no-buildid-cache', '--no-bpf-event'],
];
/** A large buffer loses fewer samples, but a user may not be allowed to lock that much memory. */
const bufferChoices = [['--mmap-pages=8M'], ['--mmap-pages=1M'], []];
/** The limit for each of starting, stopping and unwinding. */
const stepMsMax = 120_000;
/** The profile gets a note if this share of it has no symbols, or if this share of the samples is missing. */
const notedShares = { unnamed: 0.1, missing: 0.5 };

export class PerfRecorder implements Recorder {
  readonly #file: string;
  readonly #pids: readonly number[];
  readonly #periodNs: number;
  readonly #usage = new ServerUsage();
  readonly #marks = { from: { seconds: 0, cpuNs: 0 }, to: { seconds: 0, cpuNs: 0 } };
  #perf: Perf | undefined;

  /** The descendants of `pids` are included. */
  constructor(folder: string, pids: readonly number[], periodUs: number) {
    this.#file = join(folder, 'perf.data');
    this.#pids = pids;
    this.#periodNs = periodUs * 1000;
  }

  async start(): Promise<void> {
    for (const buffer of bufferChoices) {
      const pids = this.#pids.flatMap((pid) => processTree(pid) ?? pid);
      const target = [`--count=${this.#periodNs}`, `--output=${this.#file}`, `--pid=${pids.join()}`];
      // perf starts `cat` once it is sampling, and exits with it. It therefore cannot outlive rkv.
      const perf = new Perf(['record', ...recordFlags, ...buffer, ...target, '--', 'cat']);
      this.#perf = perf;
      perf.child.stdin.write('\n');
      const echoed = once(perf.child.stdout, 'data').then(() => true);
      if (await perf.inTime(Promise.race([echoed, perf.closed.then(() => false)]))) return;
    }
    throw new RkvError(perfAdvice(this.#perf!.errors));
  }

  mark(edge: Edge): void {
    this.#marks[edge] = {
      seconds: monotonicUs() / 1e6,
      cpuNs: (this.#usage.read(this.#pids)?.cpuUs ?? 0) * 1000,
    };
  }

  async stop(): Promise<Recording> {
    const perf = this.#perf!;
    perf.child.stdin.end();
    await perf.inTime(perf.closed);
    const notes: string[] = [];
    let script = await this.#read([]);
    if (totalNs(script.counts) < (1 - notedShares.unnamed) * script.samples) {
      script = await this.#read(['--hide-call-graph']);
      notes.push(
        'perf could not unwind the call stacks. It needs libunwind or libdw, and unwind tables in the store.',
      );
    }
    const cpuNs = this.#marks.to.cpuNs - this.#marks.from.cpuNs;
    const sampledNs = totalNs(script.counts) * this.#periodNs;
    if (
      /size limit reached/.test(perf.errors) ||
      (script.seesKernel && sampledNs < (1 - notedShares.missing) * cpuNs)
    )
      notes.push("perf sampled only a part of the store's CPU time. Use a shorter run on an idle machine.");
    // Timers drift and samples get lost, so the scheduler's CPU time sets the scale if perf could see all of it.
    const scale = script.seesKernel && cpuNs > 0 ? cpuNs / sampledNs : 1;
    const stacks = sumOf([script.counts], this.#periodNs * scale);
    if (!script.seesKernel && cpuNs > sampledNs) stacks.set('(kernel)', cpuNs - sampledNs);
    return { stacks, notes: [...notes, ...symbolNotes(script.counts)] };
  }

  async close(): Promise<void> {
    this.#perf?.kill();
    await this.#perf?.closed;
  }

  async #read(flags: readonly string[]): Promise<PerfScript> {
    const script = new PerfScript({
      fromSeconds: this.#marks.from.seconds,
      toSeconds: this.#marks.to.seconds,
    });
    const perf = new Perf([
      'script',
      `--input=${this.#file}`,
      '--no-inline',
      '--fields=time,event,ip,sym,dso',
      ...flags,
    ]);
    this.#perf = perf;
    createInterface(perf.child.stdout).on('line', (line) => script.addLine(line));
    if ((await perf.inTime(perf.closed)) !== 0) throw new RkvError(perfAdvice(perf.errors));
    script.endSample();
    return script;
  }
}

function symbolNotes(counts: Stacks): string[] {
  const unnamed = new Map([...counts].filter(([stack]) => stack.endsWith(noSymbol)));
  if (totalNs(unnamed) <= notedShares.unnamed * totalNs(counts)) return [];
  return [
    `Over ${percent(notedShares.unnamed)} of the time is in code without symbols. Use a build that is not stripped, or install its debug symbols. A Node.js store must be started by rkv.`,
  ];
}

/** perf has no error codes, so its text decides. */
function perfAdvice(errors: string): string {
  if (/spawn perf ENOENT|perf(?:_\S+)?:? not found/.test(errors))
    return 'perf is not installed. Install linux-perf on Debian, linux-tools-$(uname -r) on Ubuntu, or perf on Fedora';
  if (/perf_event_paranoid|No permission|not permitted/i.test(errors))
    return "perf is not allowed to sample the store. Run rkv as root, or as the store's user with the sysctl kernel.perf_event_paranoid at 2 or lower; a container needs --cap-add PERFMON";
  return `perf failed (${oneLine(errors) || 'no message'}). Check that perf is version 5.5 or newer, and that TMPDIR has room`;
}

const errorLengthMax = 4000;

class Perf {
  readonly child: ChildProcessWithoutNullStreams;
  readonly closed: Promise<number | null>;
  errors = '';

  constructor(args: readonly string[]) {
    // The user's settings could change the output, or make perf download symbols. Ctrl-C must not reach perf.
    const env = { ...process.env, PERF_CONFIG: '/dev/null', DEBUGINFOD_URLS: '', LC_ALL: 'C' };
    this.child = spawn('perf', args, { env, detached: true });
    const keep = (text: unknown): void => {
      if (this.errors.length < errorLengthMax) this.errors += text;
    };
    this.child.on('error', keep).stderr.on('data', keep);
    this.child.stdin.on('error', () => {});
    this.closed = new Promise((resolve) => this.child.once('close', resolve));
  }

  inTime<Result>(step: Promise<Result>): Promise<Result> {
    const timeout = setTimeout(() => this.kill(), stepMsMax);
    return step.finally(() => clearTimeout(timeout));
  }

  kill(): void {
    this.child.stdin.destroy();
    if (this.child.pid !== undefined) this.child.kill('SIGKILL');
  }
}
