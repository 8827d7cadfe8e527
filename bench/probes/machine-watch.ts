// Measures the machine itself while a run lasts, so that a verdict can say whether the store changed or the machine did:
// how busy it was and with whose work, what its host took away, how long programs waited for a processor, and how fast a
// fixed piece of work is done. A reading takes well under a millisecond, and there is about one a second.
import { readFileSync } from 'node:fs';
import { cpus } from 'node:os';
import type { MachineLoad } from '../../results/schema.js';
import type { Measurement } from '../output/index.js';
import { SlicedWork, type Steps } from '../sliced-work.js';

/** Sums since some moment in the past, in milliseconds. null: this system does not tell. */
export interface MachineReading {
  atMs: number;
  /** Of all processors together. */
  totalMs: number;
  busyMs: number;
  /** The part of `busyMs` that programs took, without the kernel's work for devices. */
  programsMs: number;
  /** The part of `programsMs` that the load generator took, and the servers that it started. */
  ownMs: number | null;
  /** Time that the host of a virtual machine gave to others. */
  stolenMs: number | null;
  /** Time in which some program waited for a processor. */
  waitedMs: number | null;
  /** Time in which a container was held back by its own limit. */
  throttledMs: number | null;
  /** How long the fixed piece of work took just now. */
  workMs: number;
}

interface MachineWatchOptions {
  intervalMs: number;
  /** Processor time of the servers that the run has started; null where the system does not tell. */
  serversCpuMs(): number | null;
  onSample(measurements: readonly Measurement[]): void;
}

/** Readings that are kept; beyond it every second one is dropped. */
const readingsMax = 1024;

export class MachineWatch {
  readonly #options: MachineWatchOptions;
  /** Its slices come after those of the resource probe, which begin at the same moment. */
  readonly #work = new SlicedWork({ pauseMs: 6 });
  #readings: MachineReading[] = [];
  #stride = 1;
  #seen = 0;
  #startedMs = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: MachineWatchOptions) {
    this.#options = options;
    // The first rounds are slow, until they are compiled.
    for (let round = 0; round < 20; round++) timeWork();
  }

  /** `startedMs` is the start of the run as a reading of `performance.now()`; it may be a little ahead. */
  start(startedMs: number): void {
    this.#startedMs = startedMs;
    this.#readNow();
    this.#timer = setInterval(() => this.#work.begin(this.#read()), this.#options.intervalMs);
  }

  /** By time, up to now. */
  get readings(): readonly MachineReading[] {
    return this.#readings;
  }

  /** The readings by time. */
  stop(): readonly MachineReading[] {
    if (this.#timer === undefined) return this.#readings;
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#stride = 1;
    this.#readNow();
    return this.#readings;
  }

  #readNow(): void {
    this.#work.begin(this.#read());
    this.#work.finish();
  }

  *#read(): Steps {
    const sums = readSums(performance.now() - this.#startedMs, this.#options.serversCpuMs());
    yield;
    const reading = { workMs: timeWork(), ...sums };
    yield;
    const last = this.#readings.at(-1);
    if (last !== undefined) this.#options.onSample(measurementsOf(last, reading));
    if (this.#seen++ % this.#stride !== 0) return;
    this.#readings.push(reading);
    if (this.#readings.length < readingsMax) return;
    this.#readings = this.#readings.filter((_, index) => index % 2 === 0);
    this.#stride *= 2;
  }
}

/** The machine between the readings of a span of the run; undefined for a span without two readings. */
export function machineLoad(
  readings: readonly MachineReading[],
  fromMs: number,
  toMs: number,
): MachineLoad | undefined {
  const within = readings.filter(({ atMs }) => atMs >= fromMs && atMs <= toMs);
  // A short run has only the readings around it.
  const [first, last] = within.length > 1 ? [within[0]!, within.at(-1)!] : [readings[0], readings.at(-1)];
  if (first === undefined || last === undefined || last.totalMs <= first.totalMs) return undefined;
  const third = Math.max(1, Math.floor(within.length / 3));
  const early = medianWorkMs(within.length > 1 ? within.slice(0, third) : [first]);
  const late = medianWorkMs(within.length > 1 ? within.slice(-third) : [last]);
  return { ...sharesBetween(first, last), speedChange: early / late - 1 };
}

function medianWorkMs(readings: readonly MachineReading[]): number {
  return readings.map(({ workMs }) => workMs).sort((a, b) => a - b)[readings.length >> 1]!;
}

/**
 * What the machine had left for the run between two readings each, as a factor of what it would have at its first speed: a
 * processor that slows down and a program that takes half of the machine both halve it. `countsOthers` is for runs whose
 * store is not among those other programs.
 */
export function capacities(
  readings: readonly MachineReading[],
  { fromMs, countsOthers }: { fromMs: number; countsOthers: boolean },
): number[] {
  const measured = readings.filter(({ atMs }) => atMs >= fromMs);
  return measured.slice(1).map((reading, index) => {
    const { othersShare, stolenShare } = sharesBetween(measured[index]!, reading);
    const speed = measured[0]!.workMs / reading.workMs;
    const taken = (stolenShare ?? 0) + (countsOthers ? (othersShare ?? 0) : 0);
    return speed * Math.max(0, 1 - taken);
  });
}

function sharesBetween(from: MachineReading, to: MachineReading): Omit<MachineLoad, 'speedChange'> {
  const totalMs = Math.max(1, to.totalMs - from.totalMs);
  const elapsedMs = Math.max(1, to.atMs - from.atMs);
  const share = (before: number | null, after: number | null, ofMs: number): number | null =>
    before === null || after === null ? null : Math.min(1, Math.max(0, after - before) / ofMs);
  const othersMs = ({ programsMs, ownMs }: MachineReading): number | null =>
    ownMs === null ? null : programsMs - ownMs;
  return {
    cpuShare: share(from.busyMs, to.busyMs, totalMs)!,
    othersShare: share(othersMs(from), othersMs(to), totalMs),
    stolenShare: share(from.stolenMs, to.stolenMs, totalMs),
    waitingShare: share(from.waitedMs, to.waitedMs, elapsedMs),
    throttledShare: share(from.throttledMs, to.throttledMs, elapsedMs),
  };
}

function measurementsOf(from: MachineReading, to: MachineReading): Measurement[] {
  const { othersShare, stolenShare, waitingShare } = sharesBetween(from, to);
  const row = { elapsedSeconds: Math.max(0, to.atMs / 1000), source: 'machine' };
  const shares = { cpu_others: othersShare, cpu_stolen: stolenShare, cpu_waiting: waitingShare };
  return [
    ...Object.entries(shares).flatMap(([metric, value]) =>
      value === null ? [] : [{ ...row, metric, unit: 'share', value }],
    ),
    { ...row, metric: 'fixed_work', unit: 'ms', value: to.workMs },
  ];
}

function readSums(atMs: number, serversCpuMs: number | null): Omit<MachineReading, 'workMs'> {
  const { user, system } = process.cpuUsage();
  return {
    atMs,
    ...readProcessorTimes(),
    ownMs: serversCpuMs === null ? null : serversCpuMs + (user + system) / 1000,
    waitedMs: microseconds(/^some .*total=(\d+)/m, '/proc/pressure/cpu'),
    throttledMs: microseconds(/^throttled_usec (\d+)/m, '/sys/fs/cgroup/cpu.stat'),
  };
}

type ProcessorTimes = Pick<MachineReading, 'totalMs' | 'busyMs' | 'programsMs' | 'stolenMs'>;

export function readProcessorTimes(): ProcessorTimes {
  return processorTimes(readText('/proc/stat')) ?? portableTimes();
}

/** Linux counts in hundredths of a second, whatever its own timer does. */
const tickMs = 10;

/** Of the text of /proc/stat; undefined for any other. */
export function processorTimes(text: string | undefined): ProcessorTimes | undefined {
  const ticks = /^cpu +([\d ]+)/m
    .exec(text ?? '')?.[1]
    ?.split(' ')
    .map(Number);
  if (ticks === undefined || ticks.length < 7) return undefined;
  const [
    user = 0,
    nice = 0,
    system = 0,
    idle = 0,
    waiting = 0,
    interrupts = 0,
    softInterrupts = 0,
    stolen = 0,
  ] = ticks;
  const programs = user + nice + system;
  const busy = programs + interrupts + softInterrupts;
  return {
    programsMs: programs * tickMs,
    busyMs: busy * tickMs,
    stolenMs: stolen * tickMs,
    totalMs: (busy + idle + waiting + stolen) * tickMs,
  };
}

function portableTimes(): ProcessorTimes {
  const sums = { programsMs: 0, busyMs: 0, totalMs: 0, stolenMs: null };
  for (const { times } of cpus()) {
    const programsMs = times.user + times.nice + times.sys;
    sums.programsMs += programsMs;
    sums.busyMs += programsMs + times.irq;
    sums.totalMs += programsMs + times.irq + times.idle;
  }
  return sums;
}

/** Processor time of these processes and their threads, of those that have ended as well; null where there is no /proc. */
export class ProcessTimes {
  readonly #last = new Map<number, number>();

  cpuMs(pids: readonly number[]): number | null {
    for (const pid of pids) {
      // The name of a program, in brackets, may hold anything.
      const fields = readText(`/proc/${pid}/stat`)
        ?.replace(/^.*\) /s, '')
        .split(' ');
      if (fields !== undefined) this.#last.set(pid, (Number(fields[11]) + Number(fields[12])) * tickMs);
    }
    if (pids.length > 0 && this.#last.size === 0) return null;
    return [...this.#last.values()].reduce((sum, cpuMs) => sum + cpuMs, 0);
  }
}

function microseconds(pattern: RegExp, path: string): number | null {
  const found = pattern.exec(readText(path) ?? '')?.[1];
  return found === undefined ? null : Number(found) / 1000;
}

function readText(path: string): string | undefined {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    return undefined;
  }
}

const workRounds = 5;
const workSteps = 50_000;

/** The fastest of a few rounds of the same calculation: interruptions make single rounds longer, never shorter. */
function timeWork(): number {
  let fastestMs = Number.POSITIVE_INFINITY;
  let state = 0x9e37_79b9 | 0;
  for (let round = 0; round < workRounds; round++) {
    const fromMs = performance.now();
    state = work(state);
    // The state never becomes zero; the test keeps compilers from leaving the work out.
    if (state !== 0) fastestMs = Math.min(fastestMs, performance.now() - fromMs);
  }
  return Math.max(fastestMs, 0.001);
}

/** A function of its own: V8 would compile the loop before the code behind it has run, and discard it after each round. */
function work(seed: number): number {
  let state = seed;
  for (let step = 0; step < workSteps; step++) {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
  }
  return state;
}
