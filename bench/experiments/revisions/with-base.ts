// Implements `--base` and `--build`: checks the base out, builds both trees, and keeps the checkout for as
// long as the comparison runs. rkv writes only to a temporary folder, which is removed when rkv exits.
import { chmodSync, existsSync, mkdirSync, realpathSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, isAbsolute, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ConfigurationError } from '../../../platform/configuration-error.js';
import { RkvError, reasonOf } from '../../../platform/rkv-error.js';
import { baseTreeVariable, withoutRepository } from '../../load/side-commit.js';
import { untilInterrupted } from '../../run/interruption.js';
import { GuardedFolder } from '../../stores/guarded-folder.js';
import { hasOuterProcess } from '../../stores/own-network.js';
import type { CompareLine, Revisions } from '../compare/compare-line.js';
import { warn } from '../series/run-series.js';
import { checkOut } from './check-out.js';
import { type Base, findBase } from './find-base.js';
import { checkMayDiffer, revisionSides } from './revision-sides.js';
import { runStep, type Workshop } from './run-step.js';
import { isInside, realPath, Trees } from './trees.js';

/** Passes the sides to the process that rkv starts in a network namespace, which must not build them again. */
const revisionsVariable = 'RKV_REVISIONS';

interface Steps {
  /** Runs before the builds, and rejects if the comparison is invalid regardless of what they produce. */
  check(): Promise<void>;
  compare(revisions: Revisions): Promise<number>;
}

/** Resolves with the exit code of `compare`. */
export async function withBase(given: CompareLine & { base: string }, steps: Steps): Promise<number> {
  const inherited = process.env[revisionsVariable];
  if (inherited !== undefined && hasOuterProcess()) return steps.compare(JSON.parse(inherited) as Revisions);
  if (process.platform === 'win32')
    throw new ConfigurationError('--base does not work on Windows; run rkv in WSL');
  const cwd = process.cwd();
  const base = findBase(given.base, cwd);
  checkMayDiffer(
    given,
    (path) => isInside(base.root, resolve(path)) || isInside(base.root, realPath(resolve(path))),
  );
  if (isInside(base.root, realPath(resolve(tmpdir()))))
    throw new ConfigurationError(
      "the temporary folder is inside the repository, where the base would find the working tree's packages; set TMPDIR to a folder outside it",
    );
  await steps.check();
  // Builds are stopped with SIGTERM, so that make deletes the target that it was writing.
  const folder = new GuardedFolder({ stopSignal: 'SIGTERM' });
  try {
    // When rkv runs as root, it starts some stores as another user. If that user can reach the working tree's
    // program, the base's program must be reachable too.
    if (process.getuid?.() === 0 && isPublic(base.root)) chmodSync(folder.path, 0o711);
    const trees = new Trees({ root: base.root, cwd, baseRoot: join(realpathSync(folder.path), 'base') });
    const revisions = await untilInterrupted((signal) => prepare({ folder, signal }, { trees, base, given }));
    for (const caution of revisions.cautions) warn(`Warning: ${caution}.`);
    process.env[revisionsVariable] = JSON.stringify(revisions);
    process.env[baseTreeVariable] = trees.baseRoot;
    return await steps.compare(revisions);
  } finally {
    await folder
      .remove()
      .catch((error: unknown) => warn(`Warning: delete ${folder.path} yourself (${reasonOf(error)}).`));
  }
}

async function prepare(
  workshop: Workshop,
  { trees, base, given }: { trees: Trees; base: Base; given: CompareLine },
): Promise<Revisions> {
  const note = given.quiet ? () => {} : warn;
  const commit = base.commit.slice(0, 7);
  note(`Checking out ${commit}, where the working tree branched from ${given.base}.`);
  await checkOut(workshop, { source: base.root, commit: base.commit, target: trees.baseRoot });
  mkdirSync(trees.baseCwd, { recursive: true });
  if (given.build !== undefined) {
    const command = ['/bin/sh', '-c', given.build];
    note('Building the working tree.');
    await runStep(workshop, {
      name: 'the build of the working tree',
      command,
      cwd: trees.cwd,
      env: process.env,
    });
    if (!existsSync(fileURLToPath(import.meta.url)))
      throw new RkvError(
        'the build deleted rkv itself; add rkv to devDependencies, or install it outside the repository',
      );
    note(`Building the base (${commit}).`);
    await runStep(workshop, {
      name: `the build of the base (${commit})`,
      command,
      cwd: trees.baseCwd,
      env: baseEnvironment(trees),
    });
  }
  const { sides, cautions } = await revisionSides(trees, given, `base-${commit}`);
  const unchanged = `no tracked file differs from the base (${commit}), so this compares a revision with itself`;
  return { sides, cautions: base.isUnchanged ? [unchanged, ...cautions] : cautions };
}

/**
 * Under npx, PATH has the working tree's node_modules/.bin. The base's counterpart of such a folder goes
 * first, so that the base is built with its own tools.
 */
function baseEnvironment(trees: Trees): NodeJS.ProcessEnv {
  const folders = (process.env.PATH ?? '')
    .split(delimiter)
    .flatMap((folder) => [(isAbsolute(folder) && trees.inBase(folder)) || [], folder].flat());
  return { ...withoutRepository(process.env), PATH: folders.join(delimiter), PWD: trees.baseCwd };
}

function isPublic(folder: string): boolean {
  return (statSync(folder).mode & 0o001) !== 0 && (folder === dirname(folder) || isPublic(dirname(folder)));
}
