// Registers tsx, so that Node.js can import and require TypeScript. The hooks stay installed, because a user's module
// may import other files later, for example in open().
//
// The hooks are global. `tsImport` would give each module a private copy of everything it imports, including rkv, and
// rkv would no longer recognise its own error classes.
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

const require = createRequire(import.meta.url);

/** A tsconfig that only maps `rkv` to this installation, for modules in a folder where rkv is not installed. */
const rkvPaths = join(
  dirname(require.resolve('rkv/package.json')),
  'platform/user-modules/tsconfig.rkv-paths.json',
);

const registered = new Set<string>();

/** Makes the TypeScript module at `path` importable, with the settings of the nearest tsconfig.json. */
export async function enableTypeScript(path: string): Promise<void> {
  // The cache would leave copies of configurations, which may hold passwords, in the shared temporary directory.
  process.env.TSX_DISABLE_CACHE ??= '1';
  const [esm, commonJs] = await Promise.all([import('tsx/esm/api'), import('tsx/cjs/api')]);
  const own = nearestTsconfig(dirname(path)) ?? nearestTsconfig(process.cwd());
  const wanted = canResolveRkv(path) ? [own] : [own, rkvPaths];
  const tsconfigs = wanted.filter((tsconfig) => tsconfig !== undefined);
  const key = tsconfigs.join('\n');
  if (registered.has(key)) return;
  registered.add(key);

  // Every registration resolves its own aliases, but only one compiles: the last for CommonJS, the first for ES modules.
  const usable = tsconfigs.toReversed().filter((tsconfig) => registerCommonJs(commonJs.register, tsconfig));
  if (usable.length === 0) {
    registerCommonJs(commonJs.register, '');
    esm.register({ tsconfig: false });
  }
  for (const tsconfig of usable.toReversed()) esm.register({ tsconfig });
}

/** Returns false if the tsconfig cannot be read, for example because it extends a package that is not installed. */
function registerCommonJs(register: () => unknown, tsconfig: string): boolean {
  const { extensions } = require;
  const loadJavaScript = extensions['.js']!;
  const previous = process.env.TSX_TSCONFIG_PATH;
  // The CommonJS API takes its tsconfig only from the environment.
  process.env.TSX_TSCONFIG_PATH = tsconfig;
  try {
    register();
  } catch {
    return false;
  } finally {
    if (previous === undefined) delete process.env.TSX_TSCONFIG_PATH;
    else process.env.TSX_TSCONFIG_PATH = previous;
  }
  // tsx also converts JavaScript ES modules to CommonJS, which would load a second copy of rkv. Node.js can require
  // them itself.
  const loadTypeScript = extensions['.ts'];
  Object.assign(extensions, {
    '.js': loadJavaScript,
    '.mjs': loadJavaScript,
    '.cts': loadTypeScript,
    '.mts': loadTypeScript,
  });
  return true;
}

function nearestTsconfig(folder: string): string | undefined {
  const path = join(folder, 'tsconfig.json');
  if (existsSync(path)) return path;
  return folder === dirname(folder) ? undefined : nearestTsconfig(dirname(folder));
}

function canResolveRkv(path: string): boolean {
  try {
    createRequire(path).resolve('rkv');
    return true;
  } catch {
    return false;
  }
}
