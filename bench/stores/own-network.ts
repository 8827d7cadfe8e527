// The network of a run with partitions: rkv starts itself again in a Linux network namespace that has only rkv and its
// servers, and separates servers there with packet filters. The machine's own network is never changed, and the kernel
// removes the namespace with its last process, however that ends.
import { spawn, spawnSync } from 'node:child_process';
import type { Undo } from '../faults/fault-runner.js';

/** Set in the process that runs in a network of its own. */
const mark = 'RKV_OWN_NETWORK';
const table = 'rkv';

/** The command in a new namespace that has only a loopback interface; a user who is not root becomes root in it. */
function inNamespace(command: readonly string[]): string[] {
  const asRoot = process.getuid?.() === 0 ? [] : ['--user', '--map-root-user'];
  return [
    'unshare',
    ...asRoot,
    '--net',
    '--',
    'sh',
    '-c',
    'ip link set lo up && exec "$@"',
    'rkv',
    ...command,
  ];
}

export function isInOwnNetwork(): boolean {
  return process.env[mark] === '1';
}

/** Why this machine cannot have such a network, as words that follow a colon; undefined if it can. */
export function ownNetworkMissing(): string | undefined {
  if (process.platform !== 'linux') return 'only Linux has network namespaces';
  for (const [program, flag] of [
    ['unshare', '--version'],
    ['ip', '-V'],
    ['nft', '--version'],
  ] as const)
    if (spawnSync(program, [flag], { stdio: 'ignore' }).error !== undefined)
      return `the program "${program}" is not installed (Debian has it in util-linux, iproute2 or nftables)`;
  const rules = `add table inet ${table}; add chain inet ${table} links { type filter hook output priority 0; }`;
  const [program = '', ...words] = inNamespace(['nft', rules]);
  const { status, stderr } = spawnSync(program, words, { encoding: 'utf8', timeout: 10_000 });
  if (status === 0) return undefined;
  const why = stderr.trim().split('\n')[0] ?? '';
  return `this user or container is not permitted to create a network namespace (${why === '' ? 'unshare failed' : why})`;
}

/** Runs this command again in a network of its own; resolves with its exit code. */
export async function runInOwnNetwork(): Promise<number> {
  const [program = '', ...words] = inNamespace([
    process.execPath,
    ...process.execArgv,
    ...process.argv.slice(1),
  ]);
  const child = spawn(program, words, {
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
    // A terminal's Ctrl-C comes to this process alone, and is passed on, once.
    detached: true,
    env: { ...process.env, [mark]: '1' },
  });
  const pass = (signal: NodeJS.Signals): void => void child.kill(signal);
  process.on('SIGINT', pass);
  process.on('SIGTERM', pass);
  try {
    return await new Promise<number>((resolve, reject) => {
      child.once('error', reject);
      child.once('exit', (code) => resolve(code ?? 2));
    });
  } finally {
    process.off('SIGINT', pass);
    process.off('SIGTERM', pass);
  }
}

/** In the inner process: ends it when the outer one is gone. */
export function endWithOuterProcess(): void {
  if (!isInOwnNetwork() || process.send === undefined) return;
  process.on('disconnect', () => process.exit(130));
  // The channel must not keep this process running.
  process.channel?.unref();
}

/** Drops all packets between these addresses and those; resolves with what undoes it. */
export async function cutOff(these: readonly string[], those: readonly string[]): Promise<Undo> {
  const [a, b] = [these.join(', '), those.join(', ')];
  nft(
    [
      `add table inet ${table}`,
      `add chain inet ${table} links { type filter hook output priority 0; }`,
      `add rule inet ${table} links ip saddr { ${a} } ip daddr { ${b} } drop`,
      `add rule inet ${table} links ip saddr { ${b} } ip daddr { ${a} } drop`,
    ].join('; '),
  );
  return async () => nft(`flush chain inet ${table} links`);
}

function nft(rules: string): void {
  if (!isInOwnNetwork()) throw new Error('servers can be partitioned only in a network of their own');
  const { status, stderr, error } = spawnSync('nft', [rules], { encoding: 'utf8', timeout: 10_000 });
  if (status !== 0) throw new Error(`nft failed: ${error?.message ?? stderr.trim()}`);
}
