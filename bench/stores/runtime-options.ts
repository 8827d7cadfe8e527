/**
 * Options for the runtimes of a store that is about to start, by the environment variable that takes them, such as
 * NODE_OPTIONS. The environment reaches a server through any script that starts it.
 */
export type RuntimeOptions = Readonly<Record<string, string>>;

/** Returns `env` with the options added after the user's own. */
export function withRuntimeOptions(env: NodeJS.ProcessEnv, options: RuntimeOptions = {}): NodeJS.ProcessEnv {
  const added = Object.entries(options).map(([name, option]) => [
    name,
    `${env[name] ?? ''} ${option}`.trim(),
  ]);
  return { ...env, ...Object.fromEntries(added) };
}
