/**
 * Runs every command in docs/tutorial.md and compares its output with the page. An `sh` block holds commands
 * and the following `text` block their output. For `text figures`, only the first word of each line is
 * compared, since the numbers vary. UPDATE=1 rewrites the outputs. ¶ Servers keep running until one is
 * started on a port in use. Then all are stopped first, as the page instructs. The page's ports are remapped
 * so the test can run alongside other servers.
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, test } from 'vitest';

const page = fileURLToPath(new URL('../../docs/tutorial.md', import.meta.url));
const main = join(dirname(dirname(page)), 'dist', 'bin', 'main.js');
const block = /```sh\n([\s\S]*?)```(?:\n\n```text( figures)?\n([\s\S]*?)```)?/g;
const limitMs = 60_000;
/** Ports 7001 to 7003 on the page map to the three ports after this one. */
const basePort = 21_000 + (process.pid % 250) * 4;

const folder = mkdtempSync(join(tmpdir(), 'rkv-tutorial-'));
const servers = new Map<string, ChildProcess>();

afterAll(async () => {
  await stopServers();
  rmSync(folder, { recursive: true });
});

test('each tutorial command prints the documented output', async () => {
  // `rkv new` suggests npx only where npx finds this rkv, as it does in the reader's checkout.
  mkdirSync(join(folder, 'node_modules', '.bin'), { recursive: true });
  symlinkSync(join(main, '../../../bin/rkv.js'), join(folder, 'node_modules', '.bin', 'rkv'));
  let text = readFileSync(page, 'utf8');
  for (const [whole, commands = '', figures, expected] of [...text.matchAll(block)]) {
    const isFigures = figures !== undefined;
    const printed = await outputOf(commands, (output) => fits(output, expected ?? '', isFigures));
    if (process.env.UPDATE === '1' && expected !== undefined && !isFigures)
      text = text.replace(whole, () => whole.replace(`\`\`\`text\n${expected}`, `\`\`\`text\n${printed}`));
    else if (isFigures) expect(fits(printed, expected!, true), `${commands}\n${printed}`).toBe(true);
    else if (expected !== undefined) expect(printed, commands).toBe(expected);
    if (process.env.UPDATE === '1') writeFileSync(page, text);
  }
}, 900_000);

function fits(output: string, expected: string, isFigures: boolean): boolean {
  if (!isFigures) return output === expected;
  const firstWords = (text: string) => text.split('\n').map((line) => line.split(' ', 1)[0]!);
  return firstWords(expected).every((word) => firstWords(output).includes(word));
}

/** Runs the commands. Read-only ones are retried until the cluster settles and the output matches. */
async function outputOf(commands: string, isDone: (output: string) => boolean): Promise<string> {
  const endMs = performance.now() + (process.env.UPDATE === '1' ? 8000 : limitMs);
  // The output names the first vnode to reply, so gets, puts and deletes may need retries too.
  const isRepeatable = /^npx rkv (admin (member.status|ring )|get |put |delete )|^redis-cli .*DBSIZE/;
  const mayRepeat = commands
    .trimEnd()
    .split('\n')
    .every((line) => isRepeatable.test(line));
  for (;;) {
    const output = await runAll(commands.trimEnd().split('\n'));
    if (isDone(output) || !mayRepeat || performance.now() > endMs) return output;
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
}

/** Servers start concurrently, as in separate terminals. Other commands run in sequence. */
async function runAll(lines: readonly string[]): Promise<string> {
  if (lines.every((line) => line.startsWith('npx rkv server '))) return await startServers(lines.map(ported));
  return lines.map((line) => run(ported(line))).join('');
}

function ported(line: string): string {
  return (
    line
      .replace(/rkv (ping|get|put|delete|admin|console|server)\b(?!.*--port)/, 'rkv $1 --port 7001')
      // Two windows are enough to draw a chart.
      .replace('--duration 5s', '--duration 2s')
      .replace(/\b700([1-3])\b/g, (_, digit: string) => `${basePort + Number(digit)}`)
  );
}

function run(line: string): string {
  const script = `npx() { shift; "${process.execPath}" "${main}" "$@"; }\n${line}`;
  const { stdout, stderr } = spawnSync('bash', ['-c', script], {
    cwd: folder,
    encoding: 'utf8',
    timeout: 2 * limitMs,
    env: { ...process.env, NO_COLOR: '1' },
  });
  return toPage(stdout + stderr);
}

function toPage(output: string): string {
  return (
    output
      .replace(/\b2\d{4}\b/g, (port) =>
        Number(port) > basePort && Number(port) <= basePort + 3 ? `${7000 + Number(port) - basePort}` : port,
      )
      .replace(/ \([\d.]+ms\)/g, '')
      // A join prints this if the other node has not opened its link yet.
      .replace(/^WARNING: this node has no link to .*\n.*\n/gm, '')
      .replace(/^ℹ .*\n/gm, '')
  );
}

/** Returns each server's output up to the point where it is ready. */
async function startServers(commands: readonly string[]): Promise<string> {
  const all = commands.map((command) => command.split(' ').slice(2));
  const portOf = (words: readonly string[]) => words[words.indexOf('--port') + 1]!;
  if (all.some((words) => servers.has(portOf(words)))) await stopServers();
  const outputs = await Promise.all(all.map((words) => startServer(words, portOf(words))));
  return toPage(outputs.join(''));
}

async function startServer(words: readonly string[], port: string): Promise<string> {
  const server = spawn(process.execPath, [main, ...words], {
    cwd: folder,
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  servers.set(port, server);
  let output = '';
  server.stdout.setEncoding('utf8');
  for await (const text of server.stdout.iterator({ destroyOnReturn: false })) {
    output += text;
    if (/serves clients on .*\n/.test(output)) break;
  }
  server.stdout.resume();
  return output;
}

async function stopServers(): Promise<void> {
  const running = [...servers.values()].filter(({ exitCode }) => exitCode === null);
  servers.clear();
  await Promise.all(
    running.map((server) => {
      const ended = once(server, 'exit');
      server.kill('SIGKILL');
      return ended;
    }),
  );
}
