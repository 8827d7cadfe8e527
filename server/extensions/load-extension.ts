/** Finds and loads the modules that users name with `--storage` and `--vnode`, in TypeScript or JavaScript. */

import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { loadUserModule } from '../../bin/user-modules/load-user-module.js';
import { reasonOf } from '../../platform/rkv-error.js';
import { definiteError } from '../server-error.js';
import type { VnodeCommands } from '../vnode/index.js';
import { checkedStorage, type StorageDefinition } from './storage-definition.js';
import { checkedVnode, type VnodeDefinition } from './vnode-definition.js';

/** Rejects with a ServerError that says what is wrong with the file, or with what it exports. */
export async function loadStorage(file: string): Promise<StorageDefinition> {
  return checkedStorage(await load(file, 'storage'), file);
}

/** As `loadStorage`, for commands; `vnode` may also be what such a file exports. */
export async function vnodeCommandsOf(vnode: VnodeDefinition | string): Promise<VnodeCommands> {
  if (typeof vnode === 'string') return checkedVnode(await load(vnode, 'vnode'), vnode);
  return checkedVnode(vnode, 'The option "vnode"');
}

/**
 * For a server's own process. When a timer or a promise of one of these modules throws, the process ends with a sentence
 * and exit code 3. Errors from elsewhere keep their stack trace.
 */
export function endOnErrorsOf(files: readonly unknown[]): void {
  const paths = files.filter((file) => typeof file === 'string').map((file) => resolve(file));
  if (paths.length === 0) return;
  process.on('uncaughtExceptionMonitor', (error) => {
    const place = error instanceof Error ? placeIn(paths, error) : undefined;
    if (place === undefined) return;
    process.stderr.write(
      `rkv: ${place} threw in a timer, callback or promise of its own: ${reasonOf(error).replace(/\.$/, '')}. Catch the error there.\n`,
    );
    process.exit(3);
  });
}

/** `path:line` of the innermost call in one of the files. */
function placeIn(paths: readonly string[], { stack = '' }: Error): string | undefined {
  for (const call of stack.split('\n').filter((line) => /^\s+at /.test(line)))
    for (const path of paths) {
      const behind = call.split(`${path}:`)[1] ?? call.split(`${pathToFileURL(path)}:`)[1];
      if (behind !== undefined) return `${path}:${Number.parseInt(behind, 10)}`;
    }
  return undefined;
}

async function load(file: string, flag: string): Promise<unknown> {
  const path = resolve(file);
  if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true)
    throw definiteError('bad-config', `--${flag} ${file}: there is no such file (${path}).`);
  try {
    return await loadUserModule(path);
  } catch (error) {
    throw definiteError('bad-config', `--${flag}: ${(error as Error).message}.`, error);
  }
}
