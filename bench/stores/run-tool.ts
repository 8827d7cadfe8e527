// Runs a short system command, such as `ip` or `nft`.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { RkvError, reasonOf } from '../../platform/rkv-error.js';

const timeoutMs = 20_000;

/** Rejects with an RkvError that has the command's first line of error output. */
export async function runTool([program = '', ...words]: readonly string[]): Promise<void> {
  // The command gets its own process group, so that Ctrl-C cannot interrupt the undo of a fault.
  const child = spawn(program, words, {
    stdio: ['ignore', 'ignore', 'pipe'],
    detached: true,
    timeout: timeoutMs,
  });
  let stderr = '';
  child.stderr.on('data', (chunk) => {
    stderr += chunk;
  });
  const [code] = await once(child, 'close').catch((error: unknown) => {
    throw new RkvError(`${program} could not be run: ${reasonOf(error)}`);
  });
  if (code !== 0)
    throw new RkvError(`${program} failed: ${stderr.trim().split('\n')[0] || 'it printed no reason'}`);
}
