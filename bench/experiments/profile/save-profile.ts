// Summarizes the recordings of one side or two, and writes their folded stacks.
import { join } from 'node:path';
import type { Profile } from '../../../results/profile.js';
import { addTime, foldedText, type Stacks, sumOf, totalNs } from '../../../results/stacks.js';
import { writeWholeFile } from '../../../results/write-whole-file.js';
import { changedFunctions, costliestFunctions } from './function-costs.js';
import type { Recording } from './recorder.js';

type About = Pick<Profile, 'name' | 'subject' | 'load' | 'confidence'>;

interface RecordedSide {
  readonly label: string;
  /** The time per operation in each pair. */
  readonly recordings: readonly Recording[];
}

export function noProfile(about: About, reason: string): Profile {
  return { ...about, sides: [], functions: [], notes: [reason] };
}

/** Two sides need a confidence. */
export async function saveProfile(
  folder: string,
  { confidence, ...about }: About,
  recorded: readonly RecordedSide[],
): Promise<Profile> {
  const stacks = withSharedLines(
    withSharedFiles(recorded.map(({ recordings }) => recordings.map((pair) => pair.stacks))),
  );
  const means = stacks.map((pairs) => sumOf(pairs, 1 / pairs.length));
  const [baseline, candidate] = stacks as [Stacks[], Stacks[]?];
  const roles = candidate === undefined ? [''] : ['.baseline', '.candidate'];
  const sides = recorded.map(({ label, recordings }, at) => ({
    label,
    measured: recordings[0]!.measured,
    ns: totalNs(means[at]!),
    folded: `${about.name}${roles[at]}.folded`,
  }));
  for (const [at, { folded }] of sides.entries())
    await writeWholeFile(join(folder, folded), foldedText(means[at]!));
  const notes = [...new Set(recorded.flatMap(({ recordings }) => recordings.flatMap((pair) => pair.notes)))];
  if (candidate === undefined) return { ...about, sides, functions: costliestFunctions(means[0]!), notes };
  const functions = changedFunctions({ baseline, candidate }, confidence!);
  return { ...about, sides, pairs: baseline.length, confidence, functions, notes };
}

const fileOfFrame = / \([^();]+\.[cm]?[jt]sx?\)(?=;|$)/g;

/** Removes the file names that only one side has, so that `get` in old.js is compared with `get` in new.js. */
function withSharedFiles(sides: readonly Stacks[][]): Stacks[][] {
  const files = sides.map(
    (pairs) => new Set([...sumOf(pairs).keys()].flatMap((stack) => stack.match(fileOfFrame) ?? [])),
  );
  const ifShared = (file: string): string => (files.every((side) => side.has(file)) ? file : '');
  return renameStacks(sides, (stack) => stack.replace(fileOfFrame, ifShared));
}

const frameWithLine = /(?<=^|;)([^;]+) \(([^;]+):(\d+)\)(?=;|$)/g;

/**
 * An edit moves functions to other lines, so two sides are compared by name. Functions that share a name become one,
 * which gets all their places in the last side that has them, as in `run (hits.ts:26,38)`.
 */
function withSharedLines(sides: Stacks[][]): Stacks[][] {
  if (sides.length === 1) return sides;
  const places = new Map(sides.flatMap((pairs) => [...placesByName(sumOf(pairs))]));
  return renameStacks(sides, (stack) =>
    stack.replace(frameWithLine, (_, name) => `${name} (${places.get(name)})`),
  );
}

function placesByName(stacks: Stacks): Map<string, string> {
  const found = new Map<string, Map<string, Set<number>>>();
  for (const stack of stacks.keys())
    for (const [, name = '', file = '', line] of stack.matchAll(frameWithLine)) {
      const files = found.get(name) ?? new Map<string, Set<number>>();
      found.set(name, files.set(file, (files.get(file) ?? new Set<number>()).add(Number(line))));
    }
  const textOf = ([file, lines]: [string, Set<number>]) => `${file}:${[...lines].sort((a, b) => a - b)}`;
  return new Map([...found].map(([name, files]) => [name, [...files].map(textOf).sort().join(' ')]));
}

function renameStacks(sides: readonly Stacks[][], rename: (stack: string) => string): Stacks[][] {
  return sides.map((pairs) =>
    pairs.map((stacks) => {
      const renamed: Stacks = new Map();
      for (const [stack, ns] of stacks) addTime(renamed, rename(stack), ns);
      return renamed;
    }),
  );
}
