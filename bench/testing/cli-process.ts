// The child process of call-rkv.ts. It runs one command line after another, each with its own folder and environment.
import type { CliCall } from './call-rkv.js';

const { runCli } = (await import(process.argv[2]!)) as { runCli(): Promise<void> };

process.on('message', async ({ argv, cwd, env, endMark }: CliCall) => {
  for (const name of Object.keys(process.env)) delete process.env[name];
  Object.assign(process.env, env);
  process.chdir(cwd);
  process.argv = argv;
  process.exitCode = 0;
  await runCli();
  for (const stream of [process.stdout, process.stderr]) stream.write(`${endMark}${process.exitCode}\n`);
});
process.on('disconnect', () => process.exit());
