// Compiles the sources into dist/. It is plain JavaScript, because it runs before anything is compiled.
//
//   node bin/build.js               always builds (npm run build)
//   node bin/build.js --if-changed  builds only if a source has changed since the last build (npm's `prepare`)
//
// A build is made in a folder of its own, .build-ID, and replaces the last one only when it is complete: an interrupted
// or failed build changes nothing. `.build-current` is a link to the newest. rkv.js starts from there, so a program that
// runs during a build still loads the rest of its code from the build that it began with. dist/ is a copy for npm, which
// packs no links.
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { bundleAll, pageFolder } from './bundle.js';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const dist = join(root, 'dist');
const current = join(root, '.build-current');
const sourceFolders = ['server', 'bench', 'drivers', 'charts', 'results', 'bin', 'platform'];

const ifChanged = process.argv.includes('--if-changed');
const compiler = findCompiler();
if (compiler === undefined || !existsSync(join(root, 'tsconfig.json'))) {
  // So that `npm install --omit=dev` works in an unpacked package, which has no compiler and needs none.
  if (ifChanged) process.exit(0);
  console.error('rkv: TypeScript is not installed. Run "npm ci" first, then "npm run build".');
  process.exit(2);
}
// Listed before the compiler reads them: a source that changes during the build counts as changed after it.
const sources = listSources();
if (!ifChanged || hasChanged(sources)) process.exitCode = await build(compiler, sources);

function findCompiler() {
  try {
    const manifest = createRequire(import.meta.url).resolve('typescript/package.json');
    return join(dirname(manifest), 'bin', 'tsc');
  } catch {
    return undefined;
  }
}

/** A line for each file that a build depends on, with the time of its last change. */
function listSources() {
  const compiled = sourceFolders.flatMap((folder) =>
    // Runs leave their files in folders of results/.
    readdirSync(join(root, folder), { recursive: folder !== 'results' })
      .filter((file) => /\.(ts|css|html)$/.test(file) && !file.endsWith('.test.ts'))
      .map((file) => join(folder, file)),
  );
  return [
    ...compiled,
    'tsconfig.json',
    'package-lock.json',
    join('bin', 'build.js'),
    join('bin', 'bundle.js'),
  ]
    .map((file) => `${file} ${statSync(join(root, file), { throwIfNoEntry: false })?.mtimeMs}\n`)
    .join('');
}

function hasChanged(sources) {
  try {
    return readFileSync(join(current, 'sources.txt'), 'utf8') !== sources || !existsSync(dist);
  } catch {
    return true;
  }
}

/** Returns the exit code. */
async function build(compiler, sources) {
  if (ifChanged) announce('rkv: The sources have changed since the last build. Building ...');
  const folder = join(root, `.build-${randomBytes(3).toString('hex')}`);
  mkdirSync(folder);
  try {
    // Tells other builds that this folder is in use, as rkv.js does.
    writeFileSync(join(folder, `running-${process.pid}`), '');
    const { status } = compile(compiler, folder);
    if (status !== 0) return status ?? 2;
    await bundleAll(folder);
    writeFileSync(join(folder, 'sources.txt'), sources);
    publish(folder);
    return 0;
  } catch (error) {
    console.error(`rkv: The build failed: ${error.message}`);
    console.error('If a package is missing, run "npm ci" first.');
    return 2;
  } finally {
    rmSync(join(folder, `running-${process.pid}`));
    removeUnusedBuilds();
  }
}

/** npm hides the output of `prepare`, so the line goes to the terminal itself where there is one. */
function announce(line) {
  try {
    writeFileSync('/dev/tty', `${line}\n`);
  } catch {
    console.error(line);
  }
}

/** Tests stay out; `npm run lint` checks their types. */
function compile(compiler, folder) {
  const config = join(folder, 'tsconfig.json');
  const settings = {
    extends: '../tsconfig.json',
    compilerOptions: { noEmit: false, allowImportingTsExtensions: false, rootDir: '..', outDir: '.' },
    include: sourceFolders.map((name) => `../${name}/${name === 'results' ? '' : '**/'}*.ts`),
    // Modules of the page that others import are compiled all the same.
    exclude: ['../**/*.test.ts', `../${pageFolder}/*.ts`],
  };
  writeFileSync(config, JSON.stringify(settings));
  const result = spawnSync(process.execPath, [compiler, '-p', config], { stdio: 'inherit' });
  rmSync(config);
  return result;
}

/** Makes the complete build in that folder the one that is used. */
function publish(folder) {
  const copy = `${folder}-dist`;
  const isCode = (file) => !/^(running-\d+|sources\.txt)$/.test(basename(file));
  cpSync(folder, copy, { recursive: true, filter: isCode });
  for (let attempt = 0; ; attempt++) {
    if (existsSync(dist)) renameSync(dist, `${folder}-old${attempt}`);
    try {
      renameSync(copy, dist);
      break;
    } catch (error) {
      // Another build has put its own there since.
      if (error.code !== 'ENOTEMPTY' || attempt === 10) throw error;
    }
  }
  const link = `${folder}-link`;
  symlinkSync(basename(folder), link, 'junction');
  renameSync(link, current);
}

/** Removes what builds have left behind, except for the newest and those from which a program still runs. */
function removeUnusedBuilds() {
  const buildOf = (name) => name.slice(0, '.build-XXXXXX'.length);
  const newest = existsSync(current) ? basename(realpathSync(current)) : undefined;
  for (const name of readdirSync(root).filter((entry) => entry.startsWith('.build-'))) {
    if (name === basename(current) || name === newest || isRunning(join(root, buildOf(name)))) continue;
    rmSync(join(root, name), { recursive: true, force: true });
  }
}

function isRunning(folder) {
  if (!existsSync(folder)) return false;
  return readdirSync(folder).some((name) => {
    const [, pid] = /^running-(\d+)$/.exec(name) ?? [];
    if (pid === undefined) return false;
    try {
      return process.kill(Number(pid), 0);
    } catch (error) {
      return error.code === 'EPERM';
    }
  });
}
