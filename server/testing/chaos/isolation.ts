/**
 * Uses `unshare` to run a chaos test in new network, mount and PID namespaces, so that its firewall rules
 * affect nothing else. The test's servers, mounts and rules disappear with the namespaces when it ends, even
 * after `kill -9`.
 */
import { spawn, spawnSync } from 'node:child_process';

/** Marks the process inside the namespaces, so that it does not re-execute itself again. */
const insideVariable = 'RKV_CHAOS_INSIDE';
const flags = ['--net', '--mount', '--pid', '--fork', '--kill-child'];

export const isInside = process.env[insideVariable] === '1';

/** Returns the reason why namespaces are unavailable, or undefined if they are available. */
export function isolationMissing(): string | undefined {
  if (process.getuid?.() !== 0) return 'only root can create namespaces';
  const probe = spawnSync('unshare', [...flags, 'nft', 'list', 'ruleset'], { encoding: 'utf8' });
  if (probe.error !== undefined) return `unshare cannot be run (${probe.error.message})`;
  if (probe.status !== 0) return `nftables rules cannot be created (${probe.stderr.trim().split('\n')[0]})`;
  return undefined;
}

/** Re-executes the current command inside new namespaces, and resolves with its exit code. */
export async function runInside(): Promise<number> {
  const child = spawn(
    'unshare',
    [...flags, process.execPath, ...process.execArgv, ...process.argv.slice(1)],
    {
      stdio: 'inherit',
      env: { ...process.env, [insideVariable]: '1' },
    },
  );
  // Ctrl-C also reaches the child process, so ignore it here and wait while the child cleans up.
  const ignore = () => {};
  process.on('SIGINT', ignore);
  const pass = () => child.kill('SIGTERM');
  process.on('SIGTERM', pass);
  try {
    return await new Promise((resolve, reject) => {
      child.once('error', reject);
      child.once('exit', (code, signal) => resolve(code ?? (signal === 'SIGINT' ? 130 : 143)));
    });
  } finally {
    process.off('SIGINT', ignore);
    process.off('SIGTERM', pass);
  }
}
