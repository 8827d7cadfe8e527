// Imports TypeScript with tsx. The tsx loader hooks stay installed, because a user's module may import other
// files later, for example in open().
//
// The hooks are registered globally. tsx's scoped alternative, `tsImport`, would give each module a private
// copy of everything it imports, including rkv. rkv would then not recognise errors created by that copy.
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
  // Uses require(), because on Node.js 24 import() would pass the file through every registered tsx hook,
  // including hooks that use a different tsconfig.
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
  // Disables the tsx cache, which would leave copies of configuration files in the shared temporary
  // directory. Those files may contain passwords.
  process.env.TSX_DISABLE_CACHE ??= '1';
  const [esm, commonJs] = await Promise.all([import('tsx/esm/api'), import('tsx/cjs/api')]);
  const own = nearestFile('tsconfig.json', dirname(path)) ?? nearestFile('tsconfig.json', process.cwd());
  const wanted = canResolveRkv(path) ? [own] : [own, rkvPaths];
  const tsconfigs = wanted.filter((tsconfig) => tsconfig !== undefined);
  const key = tsconfigs.join('\n');
  if (registered.has(key)) return;
  registered.add(key);

  // tsx is registered once per tsconfig. Every registration resolves the path aliases of its tsconfig, but
  // only one compiles files: the last registration for CommonJS, and the first for ES modules. The two are
  // therefore registered in opposite orders.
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
  // Restores Node.js's own loader for JavaScript files. tsx would convert ES modules to CommonJS, which would
  // load a second copy of rkv. Node.js can require ES modules without that conversion.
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
