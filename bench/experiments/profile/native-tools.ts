// Runs the tools of binutils. They only add detail to a profile, so a tool that is missing or fails is not an error.
import { execFile } from 'node:child_process';

const limits = { timeout: 30_000, maxBuffer: 2 ** 28, killSignal: 'SIGKILL' } as const;

/** Resolves with the lines that the tool printed, or with undefined if it failed. */
export function toolLines(
  program: string,
  args: readonly string[],
  input: readonly string[] = [],
): Promise<string[] | undefined> {
  // The tools must not download debug information.
  const env = { ...process.env, DEBUGINFOD_URLS: '', LC_ALL: 'C' };
  return new Promise((resolve) => {
    const child = execFile(program, args, { ...limits, env }, (error, stdout) =>
      resolve(error ? undefined : stdout.split('\n').slice(0, -1)),
    );
    child.stdin?.on('error', () => {}).end(input.map((line) => `${line}\n`).join(''));
  });
}
