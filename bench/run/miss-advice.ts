// What to do when an operation's reads find nothing, for the verdict and the report. Pure.

/** As a plan and results.json both have it. */
export interface LoadOfReads {
  readonly operations: readonly { readonly name: string; readonly command?: unknown }[];
  readonly preload?: unknown;
}

/** A sentence without its full stop. */
export function missAdvice(name: string, load: LoadOfReads | undefined): string {
  // A put writes neither `user:{key}` nor a hash, nor a row of the user's table.
  if (load?.operations.some((one) => one.name === name && one.command !== undefined))
    return "Write the keys first, with --preload 'COMMAND', where the command writes what is read at {key}";
  return load?.preload === undefined
    ? 'Write the keys first, with --preload or a workload such as --workload ycsb-b'
    : 'Check that --preload writes the keys that are read, and that the store keeps them';
}
