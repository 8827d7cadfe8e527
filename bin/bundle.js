// The second half of a build (build.js): bundles compiled modules, and copies packages in, each with its licences.
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

const root = dirname(dirname(fileURLToPath(import.meta.url)));

/**
 * Packages of which rkv needs a few files: those are copied into the build, where Node.js finds them under the package's
 * name, and users do not install the rest. `entry` is what an import of the package loads.
 */
const partlyUsedPackages = [
  { name: 'dejavu-fonts-ttf', files: ['ttf/DejaVuSans.ttf', 'ttf/DejaVuSans-Bold.ttf'] },
  { name: 'vega', entry: 'build/vega.min.js' },
  { name: 'vega-lite', entry: 'build/vega-lite.min.js' },
];

/** The page of a run and what the report can do: scripts and style sheets, each with the packages that it uses. */
export const pageFolder = join('charts', 'page');

/**
 * Modules that become one file with all that they import. `external` stays outside of it.
 *
 * - Users do not install the compiler of their TypeScript modules. Babel loads presets only for a configuration file, which
 *   it is told not to read.
 * - A benchmark starts several servers at once, and each would load 300 files.
 */
const bundledModules = [
  { module: 'bin/user-modules/compile-typescript.js', external: ['@babel/preset-typescript'], minify: true },
  {
    module: 'server/process/server-process.js',
    external: ['lmdb', '../../bin/user-modules/*'],
    minify: false,
  },
  {
    module: 'server/cli/server-command.js',
    external: ['lmdb', '../../bin/user-modules/*'],
    minify: false,
  },
];

/** `rkv bench`, its load thread and `rkv charts`, which would load up to 500 files before they begin. */
const benchBundle = {
  entries: ['bench/cli/bench-command.js', 'bench/cli/charts-command.js', 'bench/load/load-thread.js'],
  /** What every run loads: packages of many files, and CommonJS, which Node.js would search for exports. Others stay outside. */
  packages: /^(zod|yaml|hdr-histogram-js|csv-stringify|papaparse|picocolors)\b/,
  /** Modules that must exist once, since those of users reach them from outside of the bundle. */
  shared: /\/(bench\/configuration-error\.js$|bin\/user-modules\/)/,
};

const forNode = {
  platform: 'node',
  format: 'esm',
  target: 'node20',
  legalComments: 'none',
  metafile: true,
  logLevel: 'silent',
  // The packages are CommonJS, and require() modules of Node.js.
  banner: {
    js: "import { createRequire as requireFrom } from 'node:module'; const require = requireFrom(import.meta.url);",
  },
};

/** `folder` has the compiled sources. */
export async function bundleAll(folder) {
  await bundleBench(folder);
  for (const used of partlyUsedPackages) copyPackage(used, join(folder, 'node_modules', used.name));
  await writeFontSubsets(folder);
  await bundleYargs(join(folder, 'node_modules', 'yargs'));
  for (const { module, ...options } of bundledModules) bundle(join(folder, module), options);
  bundlePage(join(folder, pageFolder));
}

function copyPackage({ name, entry, files = [entry] }, to) {
  const from = join(root, 'node_modules', name);
  for (const file of files) {
    mkdirSync(dirname(join(to, file)), { recursive: true });
    copyFileSync(join(from, file), join(to, file));
  }
  writeFileSync(join(to, 'LICENSE'), licencesOf(from));
  writeManifest(from, to, entry && { import: './index.mjs', default: `./${entry}` });
  if (entry === undefined) return;
  // An import of a CommonJS file does not see the names that it exports, and takes 50 ms to look for them.
  const names = Object.keys(createRequire(import.meta.url)(join(to, entry)));
  const all = `createRequire(import.meta.url)('./${entry}')`;
  const index = `import { createRequire } from 'node:module';\nexport const { ${names.join(', ')} } = ${all};\n`;
  writeFileSync(join(to, 'index.mjs'), index);
}

/**
 * Bundles yargs, which every command loads. Its package string-width is replaced by a count of characters: its tables of emoji
 * take longer to load than Node.js takes to start, and rkv's help has no emoji.
 */
async function bundleYargs(to) {
  const { build } = createRequire(import.meta.url)('esbuild');
  const from = join(root, 'node_modules', 'yargs');
  const plainWidth = `import { stripVTControlCharacters as strip } from 'node:util';
    export default (text) => (text.includes('\\x1b') ? strip(text) : text).length;`;
  const setup = ({ onResolve, onLoad }) => {
    onResolve({ filter: /^string-width$/ }, ({ path }) => ({ path, namespace: 'plain' }));
    onLoad({ filter: /./, namespace: 'plain' }, () => ({ contents: plainWidth }));
  };
  // yargs looks for its messages two folders above this file.
  const entry = './lib/bundle/yargs.mjs';
  const { metafile } = await build({
    stdin: { contents: "export { default } from 'yargs'; export * from 'yargs/helpers';", resolveDir: root },
    outfile: join(to, entry),
    bundle: true,
    plugins: [{ name: 'plain-width', setup }],
    ...forNode,
  });
  mkdirSync(join(to, 'locales'));
  copyFileSync(join(from, 'locales', 'en.json'), join(to, 'locales', 'en.json'));
  writeFileSync(join(to, 'LICENSE'), licenceTexts(packagesOf(metafile)));
  writeManifest(from, to, { '.': entry, './helpers': entry });
}

/** charts/font.ts says what they are for. */
async function writeFontSubsets(folder) {
  const subsetFont = createRequire(import.meta.url)('subset-font');
  const font = await import(pathToFileURL(join(folder, 'charts', 'font.js')).href);
  for (const file of Object.values(font.fontFiles))
    writeFileSync(font.subsetFileOf(file), await subsetFont(readFileSync(file), font.subsetCharacters));
}

function bundlePage(to) {
  const { buildSync } = createRequire(import.meta.url)('esbuild');
  const from = join(root, pageFolder);
  const { metafile } = buildSync({
    entryPoints: ['page.ts', 'page.css', 'report-page.ts', 'report.css'].map((name) => join(from, name)),
    outdir: to,
    bundle: true,
    minify: true,
    format: 'iife',
    target: 'es2022',
    legalComments: 'none',
    metafile: true,
    logLevel: 'silent',
  });
  copyFileSync(join(from, 'index.html'), join(to, 'index.html'));
  writeFileSync(join(to, 'page.LICENSE'), licenceTexts(packagesOf(metafile)));
}

/** Replaces the module by one file with all that it imports, and puts the licences beside it. */
function bundle(file, options) {
  const { buildSync } = createRequire(import.meta.url)('esbuild');
  const { metafile } = buildSync({
    entryPoints: [file],
    outfile: file,
    allowOverwrite: true,
    bundle: true,
    ...options,
    ...forNode,
  });
  writeFileSync(`${file.slice(0, -'.js'.length)}.LICENSE`, licenceTexts(packagesOf(metafile)));
  rmSync(`${file}.map`);
}

/** Replaces the entries of `benchBundle`; what they share, or load on demand, goes into bench/chunks. */
async function bundleBench(folder) {
  const { build } = createRequire(import.meta.url)('esbuild');
  const entryPoints = benchBundle.entries.map((entry) => join(folder, entry));
  // Entries and chunks are all two folders deep.
  const fromBundle = (file) => `../../${relative(folder, file).replaceAll(sep, '/')}`;
  const isOwn = (file) => file.startsWith(folder + sep);
  const setup = ({ onResolve, onLoad }) => {
    onResolve({ filter: /./ }, ({ path, importer, resolveDir }) => {
      if (!isOwn(importer)) return undefined;
      if (!path.startsWith('.'))
        return benchBundle.packages.test(path) ? undefined : { path, external: true };
      const module = fromBundle(join(resolveDir, path));
      return benchBundle.shared.test(module) ? { path: module, external: true } : undefined;
    });
    // A module still finds the files beside it.
    onLoad({ filter: /\.js$/ }, ({ path }) => {
      if (!isOwn(path)) return undefined;
      const url = `new URL('${fromBundle(path)}', import.meta.url).href`;
      return { contents: readFileSync(path, 'utf8').replaceAll('import.meta.url', url) };
    });
  };
  const { metafile } = await build({
    entryPoints,
    // Bundles name their sources. Agents compare a digest of this code, so it must be the same in every build.
    absWorkingDir: folder,
    preserveSymlinks: true,
    outbase: folder,
    outdir: folder,
    chunkNames: 'bench/chunks/[name]-[hash]',
    allowOverwrite: true,
    bundle: true,
    splitting: true,
    plugins: [{ name: 'in-place', setup }],
    ...forNode,
  });
  writeFileSync(join(folder, 'bench', 'chunks.LICENSE'), licenceTexts(packagesOf(metafile, folder)));
  for (const entry of entryPoints) rmSync(`${entry}.map`);
}

/** The folders of the packages that a bundle has taken in. */
function packagesOf({ inputs }, workingFolder = '.') {
  const packages = Object.keys(inputs).map((input) => /.*node_modules\/(@[^/]+\/)?[^/]+/.exec(input)?.[0]);
  return new Set(packages.filter((one) => one !== undefined).map((one) => resolve(workingFolder, one)));
}

function readManifest(folder) {
  return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
}

/** The package.json of a copy. */
function writeManifest(from, to, exports) {
  const { name, version, license } = readManifest(from);
  writeFileSync(join(to, 'package.json'), `${JSON.stringify({ name, version, license, exports })}\n`);
}

/** Each licence text of the package in that folder and of all that it depends on, under the packages' names. */
function licencesOf(folder) {
  const folders = new Set([folder]);
  for (const one of folders)
    for (const dependency of Object.keys(readManifest(one).dependencies ?? {})) {
      const own = join(one, 'node_modules', dependency);
      folders.add(existsSync(own) ? own : join(root, 'node_modules', dependency));
    }
  return licenceTexts(folders);
}

function licenceTexts(folders) {
  const namesByText = new Map();
  for (const one of folders) {
    const { name } = readManifest(one);
    const file = readdirSync(one).find((entry) => /^licen[cs]e/i.test(entry));
    if (file !== undefined) {
      const text = readFileSync(join(one, file), 'utf8').trim();
      namesByText.set(text, [...(namesByText.get(text) ?? []), name]);
    }
  }
  return [...namesByText].map(([text, names]) => `${names.join(', ')}:\n\n${text}\n`).join('\n\n');
}
