// Checks a commit out into a repository of its own, which reads the objects of the user's repository. Unlike
// a Git worktree, the checkout leaves no entry in the user's repository, and a build that runs Git cannot
// change the user's branches or configuration.
import { appendFileSync, copyFileSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { withoutRepository } from '../../load/side-commit.js';
import { askGit, git } from './git.js';
import { runStep, type Workshop } from './run-step.js';

interface Checkout {
  /** The top folder of the user's repository. */
  readonly source: string;
  readonly commit: string;
  readonly target: string;
}

/**
 * These settings override the user's configuration, which is included for its remotes, credentials and
 * filters.
 */
const ownSettings = `[core]
bare = false
hooksPath = /dev/null
fsmonitor = false
sparseCheckout = false
[submodule]
recurse = false
[gc]
auto = 0
[maintenance]
auto = false
`;

export async function checkOut(workshop: Workshop, { source, commit, target }: Checkout): Promise<void> {
  // The `files` format lets rkv write all refs at once, as a packed-refs file.
  const env = { ...withoutRepository(process.env), GIT_DEFAULT_REF_FORMAT: 'files' };
  const change = (...args: string[]): Promise<void> =>
    runStep(workshop, { name: 'the checkout of the base', command: ['git', ...args], cwd: target, env });
  const shared = resolve(source, git(source, 'rev-parse', '--git-common-dir'));
  const gitFolder = join(target, '.git');
  mkdirSync(target, { recursive: true });
  await change('init', '--quiet', '--template=', `--object-format=${commit.length > 40 ? 'sha256' : 'sha1'}`);
  await change('config', 'include.path', join(shared, 'config'));
  appendFileSync(join(gitFolder, 'config'), ownSettings);
  writeFileSync(join(gitFolder, 'objects/info/alternates'), `${join(shared, 'objects')}\n`);
  if (existsSync(join(shared, 'shallow'))) copyFileSync(join(shared, 'shallow'), join(gitFolder, 'shallow'));
  // A build may take its version from `git describe`.
  const refs = git(source, 'for-each-ref', '--format=%(objectname) %(refname)', 'refs/tags', 'refs/remotes');
  if (refs !== '') writeFileSync(join(gitFolder, 'packed-refs'), `${refs}\n`);
  await change('checkout', '--quiet', '--detach', commit);
  for (const submodule of submodulesOf(target)) {
    const folder = join(source, submodule.path);
    const isCheckedOut = existsSync(join(folder, '.git'));
    if (isCheckedOut && askGit(folder, 'cat-file', '-e', submodule.commit) !== undefined)
      await checkOut(workshop, {
        source: folder,
        commit: submodule.commit,
        target: join(target, submodule.path),
      });
    // A submodule that the user has left empty stays empty in the base too.
    else if (isCheckedOut || !submodulesOf(source).some(({ path }) => path === submodule.path))
      await change('submodule', 'update', '--init', '--recursive', '--', submodule.path);
  }
}

function submodulesOf(root: string): { commit: string; path: string }[] {
  return git(root, 'ls-files', '--stage', '-z')
    .split('\0')
    .flatMap((entry) => {
      const [, commit, path] = /^160000 (\w+) \d\t(.*)$/s.exec(entry) ?? [];
      return commit === undefined ? [] : { commit, path: path! };
    });
}
