// The command that a user gives to redis-benchmark, as an operation. valkey-benchmark also takes a sequence of commands:
// `MULTI ; 2 INCR n:__rand_1st__ ; EXEC`, where a number repeats a command. Pure.
import { splitCommands } from '../commands/command-template.js';
import { workerTag } from '../config/workloads-redis-benchmark.js';

interface CommandOptions {
  /** How many different numbers a placeholder has, as `-r` says. */
  readonly keys: number;
  readonly isCluster: boolean;
}

const commandsMax = 1000;
/** Each is drawn once for a whole sequence; `__rand_int__` is drawn at every place. */
const sameNumber = /__rand_(1st|2nd|3rd|[4-9]th)__/g;

/** The commands with rkv's placeholders, or a sentence that says what is wrong. */
export function commandsOf(
  words: readonly string[],
  { keys, isCluster }: CommandOptions,
): string[][] | string {
  const sequence = sequenceOf(words);
  if (typeof sequence === 'string') return sequence;
  const digits = `to_binstr:~12..0b(uniform_int:0:${keys})`;
  const drawn = new Set<string>();
  const named = (_: string, place: string): string => {
    const field = drawn.has(place) ? `{rand_${place}}` : `{rand_${place}=${digits}}`;
    drawn.add(place);
    return field;
  };
  return sequence.map((command) =>
    command.map((word) =>
      word
        .replaceAll('{', '{{')
        .replaceAll('{{tag}', () => (isCluster ? workerTag : '{{tag}'))
        .replaceAll('__rand_int__', () => `{${digits}}`)
        .replace(sameNumber, named),
    ),
  );
}

function sequenceOf(words: readonly string[]): string[][] | string {
  const sequence: string[][] = [];
  for (const one of splitCommands(words)) {
    const isRepeated = /^[1-9]\d*$/.test(one[0] ?? '');
    const [times, command] = isRepeated ? [Number(one[0]), one.slice(1)] : [1, one];
    if (command.length === 0)
      return "a command of the sequence is empty; write for example SET a 1 ';' 3 GET a";
    if (sequence.length + times > commandsMax)
      return `a sequence has at most ${commandsMax} commands; use fewer`;
    for (let i = 0; i < times; i++) sequence.push(command);
  }
  return sequence;
}
