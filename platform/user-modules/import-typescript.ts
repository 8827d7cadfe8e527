// Imports TypeScript with tsx. Its hooks stay installed, because a user's module may import other files later, for
// example in open().
//
// The hooks are global. `tsImport` would give each module a private copy of everything it imports, including rkv, and
// rkv would no longer recognise its own error classes.
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { decodeText } from '../decode-text.js';

const require = createRequire(import.meta.url);

/** A tsconfig that only maps `rkv` to this installation, for modules in a folder where rkv is not installed. */
const rkvPaths = join(
  dirname(require.resolve('rkv/package.json')),
  'platform/user-modules/tsconfig.rkv-paths.json',
);

const registered = new Set<string>();

/** Imports the TypeScript module at `path`, with the settings of the nearest tsconfig.json. */
export async function importTypeScript(path: string): Promise<Record<string, unknown>> {
  await registerHooks(path);
  if (isEsModule(path)) return import(pathToFileURL(path).href);
  // On Node.js 24, import() would let every registration compile the file, including those with another tsconfig.
  const exported = createRequire(path)(path);
  return { ...exported, default: exported };
}

function isEsModule(path: string): boolean {
  if (!path.endsWith('.ts')) return path.endsWith('.mts');
  const manifest = nearestFile('package.json', dirname(path));
  // npm accepts a package.json that starts with a byte-order mark.
  return manifest !== undefined && JSON.parse(decodeText(readFileSync(manifest))).type === 'module';
}

async function registerHooks(path: string): Promise<void> {
  // The cache would leave copies of configurations, which may hold passwords, in the shared temporary directory.
  process.env.TSX_DISABLE_CACHE ??= '1';
  const [esm, commonJs] = await Promise.all([import('tsx/esm/api'), import('tsx/cjs/api')]);
  const own = nearestFile('tsconfig.json', dirname(path)) ?? nearestFile('tsconfig.json', process.cwd());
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

function nearestFile(name: string, folder: string): string | undefined {
  const path = join(folder, name);
  if (existsSync(path)) return path;
  return folder === dirname(folder) ? undefined : nearestFile(name, dirname(folder));
}

function canResolveRkv(path: string): boolean {
  try {
    createRequire(path).resolve('rkv');
    return true;
  } catch {
    return false;
  }
}
