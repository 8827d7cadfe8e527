// What commands hold besides key and value, drawn for each operation into slots of its worker: numbers, times, and whatever a
// generator gives. Runs without such commands have none of it.
import type { CommandField, CommandPart, StoreCommand } from '../commands/command-template.js';
import { firstFieldSlot, keySlot } from '../commands/command-template.js';
import type { PlannedOperation } from '../config/plan-operations.js';
import type { ByteSlots } from '../driver.js';
import {
  createKeyGenerators,
  createValueGenerators,
  exhausted,
  type GeneratorContext,
  type KeyGenerator,
  keyBytesMax,
  type ValueGenerator,
  writeDecimal,
} from '../generators/index.js';
import type { Random } from '../random/index.js';

/** More than the digits of any integer. */
const slotBytesMin = 24;

/** The keys of the workers, and the text that all of them begin with. */
type PrefixedKeys = ByteSlots & { readonly prefix: string };

/** Draws a field for `worker` into its slot. */
type DrawField = (worker: number, random: Random) => void;

export class CommandFields {
  /** Those of all operations together: each field has slots of its own. */
  readonly slots: ByteSlots[] = [];
  readonly #draws: DrawField[][];
  readonly #firstSlots = new Map<string, number>();
  readonly #keyPrefix: string;

  /** `contexts` are those of the workers; one place more than these is for operations that are skipped. */
  constructor(
    operations: readonly PlannedOperation[],
    contexts: readonly GeneratorContext[],
    keys: PrefixedKeys,
  ) {
    this.#keyPrefix = keys.prefix;
    if (keys.prefix !== '') this.slots.push(withoutPrefix(keys));
    const drawsOf = new Map<string, DrawField[]>();
    for (const { name, command } of operations) {
      this.#firstSlots.set(name, this.slots.length);
      drawsOf.set(
        name,
        (command?.fields ?? []).map((field) => {
          const slots = newSlots(contexts.length + 1);
          this.slots.push(slots);
          return drawOf(field, slots, contexts);
        }),
      );
    }
    // The fields of all steps are drawn with their operation.
    this.#draws = operations.map(({ name, steps = [] }) =>
      [name, ...steps.flatMap((step) => ('operation' in step ? [step.operation] : []))].flatMap(
        (one) => drawsOf.get(one) ?? [],
      ),
    );
  }

  /** The commands of an operation, by the slots of all operations. */
  commandsOf({ name, command }: PlannedOperation): readonly StoreCommand[] | undefined {
    const first = this.#firstSlots.get(name) ?? 0;
    return command?.commands.map((words) =>
      words.map((parts) =>
        withPrefix(
          parts.map((part) => (typeof part === 'number' && part >= firstFieldSlot ? part + first : part)),
          this.#keyPrefix,
        ),
      ),
    );
  }

  draw(worker: number, operation: number, random: Random): void {
    for (const draw of this.#draws[operation]!) draw(worker, random);
  }
}

/** Where there is a prefix, the first slot has the keys without it. */
const bareKeySlot = firstFieldSlot;

function withoutPrefix({ buffers, start, end, prefix }: PrefixedKeys): ByteSlots {
  const bytes = Buffer.byteLength(prefix);
  return { buffers, start: start.map((at) => at + bytes), end };
}

/** What the name of a key may begin with: no sentence, no JSON, and no path of a URL. */
export const keyName = /^[^\s"'/][^\s"']*$/;

/**
 * The prefix begins the whole name of a key: `user:{key}` becomes `test:user:42`, and not `user:test:42`, which nobody would
 * find under `test:`. Within any other text, such as JSON or SQL, it belongs to the key alone.
 */
function withPrefix(word: readonly CommandPart[], prefix: string): readonly CommandPart[] {
  const [first = '', ...others] = word;
  if (prefix === '' || !word.includes(keySlot) || (typeof first === 'string' && !keyName.test(first)))
    return word;
  const begin =
    typeof first === 'string' ? [prefix + first] : [prefix, first].slice(first === keySlot ? 1 : 0);
  return [...begin, ...others.map((part) => (part === keySlot ? bareKeySlot : part))];
}

function newSlots(count: number): ByteSlots {
  return {
    buffers: Array.from({ length: count }, () => Buffer.alloc(0)),
    start: new Int32Array(count),
    end: new Int32Array(count),
  };
}

function drawOf(field: CommandField, slots: ByteSlots, contexts: readonly GeneratorContext[]): DrawField {
  if (field.kind === 'values') {
    const generators = createValueGenerators(field.spec, contexts);
    return (worker, random) => fillValue(slots, worker, generators[worker] ?? generators[0]!, random);
  }
  const generators = field.kind === 'keys' ? createKeyGenerators(field.spec, contexts) : [];
  const bytes = Math.max(slotBytesMin, ...generators.map(keyBytesMax));
  const buffer = Buffer.alloc(slots.start.length * bytes);
  for (const worker of slots.start.keys()) {
    slots.buffers[worker] = buffer;
    slots.start[worker] = worker * bytes;
    const id = contexts[worker]?.workerId ?? 0;
    slots.end[worker] = writeDecimal(buffer, worker * bytes, id);
  }
  if (field.kind === 'now')
    return (worker) => {
      slots.end[worker] = writeDecimal(buffer, slots.start[worker]!, Date.now());
    };
  if (field.kind !== 'keys') return () => {};
  const { from } = field;
  return (worker, random) => fillKey(slots, worker, generators[worker] ?? generators[0]!, from, random);
}

function fillValue(slots: ByteSlots, worker: number, values: ValueGenerator, random: Random): void {
  values.draw(random);
  slots.buffers[worker] = values.pool;
  slots.start[worker] = values.start;
  slots.end[worker] = values.end;
}

/** A sequence that has ended repeats its last key: only keys end a worker. */
function fillKey(slots: ByteSlots, worker: number, keys: KeyGenerator, from: number, random: Random): void {
  const [buffer, start] = [slots.buffers[worker]!, slots.start[worker]!];
  if (keys.kind === 'bytes') {
    const end = keys.write(random, buffer, start);
    if (end !== exhausted) slots.end[worker] = end;
    return;
  }
  const integer = keys.next(random);
  if (integer === exhausted) return;
  slots.end[worker] =
    keys.encoding === undefined
      ? writeDecimal(buffer, start, integer + from)
      : keys.encoding.write(integer + from, buffer, start);
}
