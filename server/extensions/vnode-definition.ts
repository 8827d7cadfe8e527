/** Commands for the vnodes, as a user's module exports them. What a command may do is said in ../vnode/vnode-commands.ts. */
import { types } from 'node:util';
import { definiteError } from '../server-error.js';
import type { VnodeCommand, VnodeCommands } from '../vnode/index.js';

/** By name, for example `COUNTER.ADD`: a word, a dot, and a word. Clients may write it in small letters, too. */
export type VnodeDefinition = Readonly<Record<string, VnodeCommand>>;

/** For editors and compilers: checks the types of the commands, and returns them. */
export function defineVnode(definition: VnodeDefinition): VnodeDefinition {
  return definition;
}

/** With a dot, since Redis' own commands have none. */
const commandName = /^(?!rkv\.)[a-z][a-z0-9_-]*\.[a-z0-9_.-]+$/i;

/** What a module exports as commands. Throws a ServerError with a line for each mistake. */
export function checkedVnode(exported: unknown, source: string): VnodeCommands {
  const commands = typeof exported === 'object' && exported !== null ? Object.entries(exported) : [];
  if (commands.length === 0)
    throw definiteError(
      'bad-config',
      `${source} has no commands: export default defineVnode({ 'COUNTER.ADD': { arguments: 1, run(value, [amount]) { ... } } }).`,
    );
  const mistakes = commands.flatMap(([name, command], place) => {
    if (!commandName.test(name))
      return [
        `${source}: a command cannot be named "${name}"; write two words with a dot, as in COUNTER.ADD.`,
      ];
    const twin = commands.slice(0, place).find(([other]) => other.toLowerCase() === name.toLowerCase());
    if (twin !== undefined)
      return [`${source}: ${twin[0]} and ${name} are the same command to clients; rename one of them.`];
    const { run, arguments: counts = 0 } = Object(command) as Partial<VnodeCommand>;
    if (typeof run !== 'function') return [`${source}: ${name} has no function run(value, arguments).`];
    if (types.isAsyncFunction(run))
      return [`${source}: run of ${name} is async, and must be synchronous; remove "async".`];
    const [fewest, most] = countsOf(counts);
    return Number.isInteger(fewest) && fewest >= 0 && most >= fewest
      ? []
      : [
          `${source}: "arguments" of ${name} is ${JSON.stringify(counts)}; write a number, or the fewest and the most.`,
        ];
  });
  if (mistakes.length > 0) throw definiteError('bad-config', mistakes.join('\n'));
  return new Map(commands.map(([name, command]) => [name.toLowerCase(), command as VnodeCommand]));
}

function countsOf(counts: NonNullable<VnodeCommand['arguments']>): readonly [fewest: number, most: number] {
  return Array.isArray(counts) ? [counts[0], counts[1]] : [counts as number, counts as number];
}
