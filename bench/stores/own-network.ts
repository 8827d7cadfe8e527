// Isolates a run that has network partitions. rkv re-executes itself in a Linux network namespace that
// contains only rkv and its servers, and separates the servers there with packet filters. The host's network
// is never changed, and the kernel removes the namespace when its last process exits.

import { spawn, spawnSync } from 'node:child_process';
import { ExitCode } from '../../platform/exit-codes.js';

/** This environment variable is set in the process inside the namespace. */
const mark = 'RKV_OWN_NETWORK';
const table = 'rkv';

/**
 * Wraps a command so that it runs in a new namespace with only a loopback interface. A non-root user is root
 * inside it.
 */
export function inNamespace(command: readonly string[]): string[] {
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

/** Returns why this machine cannot create a network namespace, or undefined if it can. */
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

/** Re-executes the current command in a new network namespace, and resolves with its exit code. */
export async function runInOwnNetwork(): Promise<number> {
  const [program = '', ...words] = inNamespace([
    process.execPath,
    ...process.execArgv,
    ...process.argv.slice(1),
  ]);
  const child = spawn(program, words, {
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
    // Detach the child so that Ctrl-C reaches only this process, which forwards it exactly once.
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

/** Makes the process inside the namespace exit when the outer process does. */
export function endWithOuterProcess(): void {
  if (!isInOwnNetwork() || process.send === undefined) return;
  process.on('disconnect', () => process.exit(ExitCode.interrupted));
  // The channel must not keep this process running.
  process.channel?.unref();
}
