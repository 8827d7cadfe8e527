// Maps paths in the working tree to their counterparts in the checkout of the base.
import { copyFileSync, existsSync, mkdirSync, realpathSync, rmSync } from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { ConfigurationError } from '../../../platform/configuration-error.js';
import { isFile } from '../../stores/module-files.js';
import { askGit } from './git.js';

/** These paths contain no symbolic links. `cwd` is the user's working directory, which is inside `root`. */
interface TreeFolders {
  readonly root: string;
  readonly cwd: string;
  readonly baseRoot: string;
}

export class Trees implements TreeFolders {
  readonly root: string;
  readonly cwd: string;
  readonly baseRoot: string;
  readonly baseCwd: string;
  /** The files of the working tree that were copied into the base, because the base lacked them. */
  readonly lent = new Set<string>();

  constructor({ root, cwd, baseRoot }: TreeFolders) {
    this.root = root;
    this.cwd = cwd;
    this.baseRoot = baseRoot;
    this.baseCwd = join(baseRoot, relative(root, cwd));
  }

  /** Returns the base's counterpart of a path, which need not exist, or undefined if the path is outside the working tree. */
  inBase(path: string): string | undefined {
    const places = [
      inTree(this.root, resolve(this.cwd, path)),
      inTree(this.root, realPath(resolve(this.cwd, path))),
    ];
    const counterparts = places.flatMap((place) => (place === undefined ? [] : join(this.baseRoot, place)));
    // A link that is untracked, or has an absolute target, does not lead to the base's file. The counterpart
    // of the link's target is used instead.
    return (
      counterparts.find(
        (counterpart) => existsSync(counterpart) && !isInside(this.root, realPath(counterpart)),
      ) ?? counterparts[0]
    );
  }

  /** Whether the path leads to a different file or folder in each tree. */
  differs(path: string): boolean {
    const counterpart = this.inBase(path);
    if (counterpart === undefined || !existsSync(counterpart) || this.lent.has(resolve(this.cwd, path)))
      return false;
    const real = realPath(counterpart);
    return real !== realPath(resolve(this.cwd, path)) && !isInside(this.root, real);
  }

  /**
   * Copies a file of the working tree into the base, if the base lacks it. A file that Git ignores is left
   * out, because a build may have made it from the new code.
   */
  lend(path: string): void {
    const [file, copy] = [resolve(this.cwd, path), this.inBase(path)];
    if (copy === undefined || existsSync(copy) || !isFile(file)) return;
    if (askGit(dirname(file), 'check-ignore', '--quiet', '--', realPath(file)) !== undefined) return;
    if (!this.clear(copy)) return;
    copyFileSync(file, copy);
    this.lent.add(file);
  }

  /**
   * Creates the parent folder of `path`, and removes whatever is at `path`. Returns false if a link leads out
   * of the temporary folder, where rkv must not write.
   */
  clear(path: string): boolean {
    if (!isInside(dirname(this.baseRoot), realPath(dirname(path)))) return false;
    mkdirSync(dirname(path), { recursive: true });
    rmSync(path, { recursive: true, force: true });
    return true;
  }

  /** Returns the base's version of a file that both sides need. Throws a ConfigurationError if a tree lacks the file. */
  require(path: string, flag: string): string {
    const counterpart = this.inBase(path);
    const refuse = (message: string): never => {
      throw new ConfigurationError([{ path: flag, message }]);
    };
    if (!existsSync(resolve(this.cwd, path)))
      refuse(
        `the working tree has no file "${path}"; check the path, or give a --build command that creates it`,
      );
    if (counterpart !== undefined && !existsSync(counterpart))
      refuse(
        `the base has no file "${path}"; give a --build command that creates it, or a --base that has it`,
      );
    return counterpart ?? resolve(this.cwd, path);
  }
}

export function isInside(folder: string, path: string): boolean {
  return relative(folder, path).split(sep)[0] !== '..';
}

/** Resolves the links in as much of an absolute path as exists. */
export function realPath(path: string): string {
  return existsSync(path) ? realpathSync(path) : join(realPath(dirname(path)), relative(dirname(path), path));
}

/**
 * Makes an absolute path relative to `root`, or returns undefined if the path is outside `root`. Links are
 * followed only until the path enters the tree.
 */
function inTree(root: string, path: string): string | undefined {
  const parts = path.split(sep);
  for (let count = 1; count <= parts.length; count++) {
    const start = realPath(parts.slice(0, count).join(sep) || sep);
    if (isInside(root, start)) return join(relative(root, start), ...parts.slice(count));
  }
  return undefined;
}
