// Samples the current thread with V8's own profiler. This runs in load threads and in stores that use Node.js.

import { readFileSync } from 'node:fs';
import { type Profiler, Session } from 'node:inspector';
import { findSourceMap, SourceMap } from 'node:module';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readKernelFile } from '../../platform/cpu-times.js';
import { addTime, frameOf, type Stacks, sumOf, totalNs } from '../../results/stacks.js';
import { awaitBaton } from './paired/baton.js';

/** The beginning or the end of the measured phase. */
export type Edge = 'from' | 'to';

interface Mark {
  atUs: number;
  /** NaN if the system does not report it. */
  threadNs: number;
  processNs: number;
}

/** V8 takes samples from a thread of its own, which is too costly at shorter periods. */
const periodUsMin = 1000;

export class V8Sampler {
  readonly #session = new Session();
  readonly #marks: Partial<Record<Edge, Mark>> = {};
  readonly #userFiles: readonly string[];

  /**
   * Starting blocks the thread for a while, so it must happen before the load. The functions in `userFiles`, which
   * are real paths, are named with their line.
   */
  constructor(periodUs: number, userFiles: readonly string[] = []) {
    this.#userFiles = userFiles;
    this.#session.connect();
    this.#session.post('Profiler.enable');
    this.#session.post('Profiler.setSamplingInterval', { interval: Math.max(periodUsMin, periodUs) });
    this.#session.post('Profiler.start');
  }

  mark(edge: Edge): void {
    this.#marks[edge] = markNow();
  }

  /** Returns the CPU time between the marks. That of a whole process has one frame for all its other threads. */
  stop(scope: 'thread' | 'process'): Stacks {
    const now = markNow();
    const { from = now, to = now } = this.#marks;
    const cpuNs = to.threadNs - from.threadNs;
    let stacks: Stacks = new Map();
    // A session in the same thread answers at once.
    this.#session.post('Profiler.stop', (error, answer) => {
      if (error !== null) return;
      const { profile } = answer;
      // V8 and libuv share their clock only on Linux.
      const aheadUs = process.platform === 'linux' ? 0 : profile.endTime - now.atUs;
      stacks = v8Stacks(
        profile,
        { fromUs: from.atUs + aheadUs, toUs: to.atUs + aheadUs, cpuNs },
        this.#userFiles,
      );
    });
    this.#session.disconnect();
    const othersNs = to.processNs - from.processNs - cpuNs;
    if (scope === 'process' && othersNs > 0) stacks.set('(other threads)', othersNs);
    return stacks;
  }
}

function markNow(): Mark {
  const { user, system } = process.cpuUsage();
  return {
    atUs: Number(process.hrtime.bigint() / 1000n),
    threadNs: Number.parseFloat(readKernelFile('/proc/thread-self/schedstat') ?? '') || Number.NaN,
    processNs: (user + system) * 1000,
  };
}

/**
 * V8 samples by the wall clock, so on a busy machine its times include waiting for a core. They are therefore limited
 * to the thread's CPU time. V8 calls a thread idle while libuv polls and reads, so any CPU time left over went there.
 */
export function v8Stacks(
  { nodes, samples = [], timeDeltas = [], startTime }: Profiler.Profile,
  { fromUs, toUs, cpuNs }: { fromUs: number; toUs: number; cpuNs: number },
  userFiles: readonly string[] = [],
): Stacks {
  const working = workingStacks(nodes, userFiles);
  const counts: Stacks = new Map();
  let atUs = startTime;
  let workedNs = 0;
  for (const [index, id] of samples.entries()) {
    atUs += timeDeltas[index]!;
    const stack = working.get(id);
    if (stack === undefined || atUs <= fromUs || atUs > toUs) continue;
    addTime(counts, stack, 1);
    workedNs += timeDeltas[index]! * 1000;
  }
  const stacks = sumOf([counts], (cpuNs < workedNs ? cpuNs : workedNs) / totalNs(counts));
  if (cpuNs > workedNs) stacks.set('(event loop)', cpuNs - workedNs);
  return stacks;
}

/** Returns the stack of every node in which the thread was not waiting. */
function workingStacks(
  nodes: readonly Profiler.ProfileNode[],
  userFiles: readonly string[],
): Map<number, string> {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const stacks = new Map<number, string>();
  const visit = (id: number, callers: string): void => {
    const { callFrame, children = [] } = byId.get(id)!;
    if (['(idle)', awaitBaton.name].includes(callFrame.functionName)) return;
    const stack = callers + (userFrame(callFrame, userFiles) ?? v8Frame(callFrame));
    stacks.set(id, stack);
    for (const child of children) visit(child, `${stack};`);
  };
  for (const id of nodes[0]?.children ?? []) visit(id, '');
  return stacks;
}

type CallFrame = Profiler.ProfileNode['callFrame'];

/** A service has several functions called `run`, and only their lines tell them apart. */
function userFrame(frame: CallFrame, userFiles: readonly string[]): string | undefined {
  const { functionName, url, lineNumber, columnNumber } = frame;
  const path = userFiles.length > 0 && url.startsWith('file:') ? fileURLToPath(url) : url;
  if (!userFiles.includes(path)) return undefined;
  // tsx compiles a TypeScript file into one line, and registers its source map with Node.js.
  const entry = (findSourceMap(url) ?? findSourceMap(path))?.findEntry(lineNumber, columnNumber);
  const [source, line] =
    entry && 'originalLine' in entry ? [entry.originalSource, entry.originalLine] : [path, lineNumber];
  const file = basename(source.startsWith('file:') ? fileURLToPath(source) : source);
  return frameOf(functionName || '(anonymous)', { file: `${file}:${line + 1}` });
}

function v8Frame(frame: CallFrame): string {
  const { functionName, url } = frame;
  const name = functionName || '(anonymous)';
  if ((url === '' && functionName.startsWith('(')) || url.startsWith('data:')) return frameOf(name);
  if (url === '' || url.startsWith('node:')) return frameOf(name, { library: 'node' });
  const path = url.replace(/[?#].*/s, '').replaceAll('\\', '/');
  const library = /^.*\/node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(path)?.[1];
  if (library !== undefined && library !== 'rkv') return frameOf(name, { library });
  return frameOf(name, { file: sourceOf(path, frame).split('/').at(-1)! });
}

const sourceMaps = new Map<string, SourceMap | undefined>();

/** Without its source map, all methods of a bundle that have the same name would be one function. */
function sourceOf(url: string, { lineNumber, columnNumber }: CallFrame): string {
  if (!sourceMaps.has(url)) sourceMaps.set(url, readSourceMap(url));
  const entry = sourceMaps.get(url)?.findEntry(lineNumber, columnNumber);
  return (entry && 'originalSource' in entry && entry.originalSource) || url;
}

function readSourceMap(url: string): SourceMap | undefined {
  try {
    return new SourceMap(JSON.parse(readFileSync(new URL(`${url}.map`), 'utf8')));
  } catch {
    return undefined;
  }
}
