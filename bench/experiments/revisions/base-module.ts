// Prepares the base's version of a driver or a store definition, so that it imports the base's code and packages.
import { existsSync, readFileSync, realpathSync, symlinkSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { dirname, join, relative, resolve } from 'node:path';
import { ConfigurationError } from '../../../platform/configuration-error.js';
import { moduleFiles } from '../../stores/module-files.js';
import { isInside, realPath, type Trees } from './trees.js';

const packageImport = /\b(?:from|import|require)\s*\(?\s*['"]([^'"./\n][^'"\n]*)['"]/g;

/**
 * Returns the module's path in the base, and whether it loads anything that is the base's own. A module that the base lacks is
 * copied there, so that a change can bring its own benchmark. Throws a ConfigurationError.
 */
export function baseModule(trees: Trees, given: string, flag: string): { path: string; differs: boolean } {
  const file = resolve(trees.cwd, given);
  trees.lend(file);
  const path = trees.require(given, flag);
  if (trees.inBase(file) === undefined) return { path, differs: false };
  if (trees.lent.has(file)) lendImports(trees, file, path);
  shareRkv(trees, file);
  const loaded = moduleFiles(path);
  const foreign = loaded.find((one) => isInside(trees.root, realPath(one)));
  if (foreign !== undefined) {
    const message = `the base's ${relative(trees.baseCwd, foreign)} is a link into the working tree, so both sides would load the same code; make the link relative`;
    throw new ConfigurationError([{ path: flag, message }]);
  }
  if (!trees.lent.has(file)) return { path, differs: trees.differs(file) };
  const copies = [...trees.lent].map((one) => trees.inBase(one));
  return { path, differs: loaded.some((one) => !copies.includes(one) || importsPackage(one)) };
}

/** Lends only what the copy imports in the base. A new file that only the new library imports is not needed there. */
function lendImports(trees: Trees, file: string, copy: string): void {
  const imports = moduleFiles(file).filter((one) => !trees.lent.has(one));
  for (const one of imports) trees.lend(one);
  const needed = moduleFiles(copy);
  for (const one of imports) {
    const counterpart = trees.inBase(one)!;
    if (!needed.includes(counterpart) && trees.lent.delete(one)) trees.clear(counterpart);
  }
}

function importsPackage(file: string): boolean {
  return [...readFileSync(file, 'utf8').matchAll(packageImport)].some(
    ([, name]) => !isBuiltin(name!) && !/^rkv(?:\/|$)/.test(name!),
  );
}

/** Both sides import the working tree's rkv, because the base may have none, and another version would be measured too. */
function shareRkv(trees: Trees, file: string): void {
  for (let folder = dirname(file); folder !== dirname(folder); folder = dirname(folder)) {
    const installed = join(folder, 'node_modules/rkv');
    if (!existsSync(installed)) continue;
    const link = join(trees.inBase(folder) ?? dirname(trees.baseRoot), 'node_modules/rkv');
    if (trees.clear(link)) symlinkSync(realpathSync(installed), link);
    return;
  }
}
