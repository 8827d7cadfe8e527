/** Loads the TypeScript or JavaScript modules that users pass with `--storage`, `--vnode` and `--service`. */

import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { ExitCode } from '../../platform/exit-codes.js';
import { reasonOf } from '../../platform/rkv-error.js';
import { loadUserModule } from '../../platform/user-modules/load-user-module.js';
import { definiteError } from '../server-error.js';
import type { Service, ServiceDefinition } from '../services/service.js';
import type { VnodeCommands } from '../vnode/index.js';
import { checkedService } from './service-definition.js';
import { checkedStorage, type StorageDefinition } from './storage-definition.js';
import { checkedVnode, type VnodeDefinition } from './vnode-definition.js';

/** Rejects with a ServerError if the file cannot be loaded or its export is invalid. */
export async function loadStorage(file: string): Promise<StorageDefinition> {
  return checkedStorage(await load(file, 'storage'), file);
}

/** Like `loadStorage`, but for custom commands. `vnode` is either a file path or the definition itself. */
export async function vnodeCommandsOf(vnode: VnodeDefinition | string): Promise<VnodeCommands> {
  if (typeof vnode === 'string') return checkedVnode(await load(vnode, 'vnode'), vnode);
  return checkedVnode(vnode, 'The option "vnode"');
}

/** Like `vnodeCommandsOf`, but for services. A module may export one service or an array of them. */
export async function servicesOf(given: readonly (ServiceDefinition | string)[]): Promise<Service[]> {
  const services: Service[] = [];
  for (const one of given) {
    const exported = typeof one === 'string' ? await load(one, 'service') : one;
    const source = typeof one === 'string' ? one : 'The option "services"';
    for (const definition of Array.isArray(exported) && exported.length > 0 ? exported : [exported])
      services.push(checkedService(definition, source));
  }
  return services;
}

/**
 * Makes an uncaught error from one of the modules in `files` exit the process with a one-line message and
 * exit code 3. Errors from other code keep their stack trace. Only call this in a dedicated server process.
 */
export function endOnErrorsOf(files: readonly unknown[]): void {
  const paths = files.filter((file) => typeof file === 'string').map((file) => resolve(file));
  if (paths.length === 0) return;
  process.on('uncaughtExceptionMonitor', (error) => {
    const place = error instanceof Error ? placeIn(paths, error) : undefined;
    if (place === undefined) return;
    process.stderr.write(
      `rkv: uncaught error in a timer, callback or promise at ${place}: ${reasonOf(error).replace(/\.$/, '')}. Catch it in your module.\n`,
    );
    process.exit(ExitCode.invalidInput);
  });
}

/** Returns `path:line` of the innermost stack frame in one of the files. */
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
    throw definiteError('bad-config', `--${flag} ${file}: file not found (${path}).`);
  try {
    return await loadUserModule(path);
  } catch (error) {
    throw definiteError('bad-config', `--${flag}: ${(error as Error).message}.`, error);
  }
}
