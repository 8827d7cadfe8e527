// Jepsen's tests of independent keys have no field for the key, and write each value as [key value]. This stage detects that
// and moves the key to its field. A write of a pair could also be a write of a two-element value, so events are held until
// an invocation settles it. Jepsen's etcd suite writes [key [version value]], and this stage drops the version.
import type { EventSink, Fields } from './history-events.js';

/** After this many characters of ambiguous events, their values are taken as they are. */
const heldLengthMax = 10_000_000;

export class KeyValuePairs implements EventSink {
  /** Whether the values had versions. */
  hasVersions = false;
  readonly #sink: EventSink;
  #hasPairs: boolean | undefined;
  readonly #held: Parameters<EventSink['add']>[] = [];
  #heldLength = 0;

  constructor(sink: EventSink) {
    this.#sink = sink;
  }

  add(event: Fields, line: number, length: number): void {
    if (this.#hasPairs !== undefined) {
      this.#sink.add(this.#hasPairs ? this.#split(event, line) : event, line, length);
      return;
    }
    this.#held.push([event, line, length]);
    this.#heldLength += length;
    const hasPairs = this.#heldLength > heldLengthMax ? false : showsPairs(event);
    this.hasVersions = hasPairs === true && is(event.f, 'read') && awaitsVersion(event.value);
    if (hasPairs !== undefined) this.release(hasPairs);
  }

  /** Passes on the events that are held. Call this at the end of the file. */
  release(hasPairs = false): void {
    this.#hasPairs ??= hasPairs;
    for (const held of this.#held.splice(0)) this.add(...held);
  }

  /** An error in an earlier event is reported first. */
  reject(problem: string, line: number): never {
    this.release();
    return this.#sink.reject(problem, line);
  }

  #split(event: Fields, line: number): Fields {
    const { process, type, f, value } = event;
    if (is(process, 'nemesis')) return event;
    if (isPair(value)) {
      const [key, inner] = value;
      return { ...event, key, value: this.hasVersions && isPair(inner) ? inner[1] : inner };
    }
    if (is(type, 'invoke') || (is(type, 'ok') && is(f, 'read')))
      this.#sink.reject(
        '"value" must be [key, value] as in the earlier events, or [key, [expected, new]] for a cas',
        line,
      );
    return event;
  }
}

function showsPairs({ process, type, f, key, value }: Fields): boolean | undefined {
  if (is(process, 'nemesis') || !is(type, 'invoke')) return undefined;
  if ((key ?? null) !== null || !isPair(value)) return false;
  if (is(f, 'write')) return undefined;
  // Only a read tells a version from a cas that replaces nil with a pair.
  if (is(f, 'cas') && awaitsVersion(value) && isPair(value[1][1])) return undefined;
  return is(f, 'read') || (isPair(value[1]) && value[0] !== null && !Array.isArray(value[0]));
}

function awaitsVersion(value: unknown): value is [unknown, [null, unknown]] {
  return isPair(value) && isPair(value[1]) && value[1][0] === null;
}

function isPair(value: unknown): value is [unknown, unknown] {
  return Array.isArray(value) && value.length === 2;
}

function is(given: unknown, name: string): boolean {
  return given === name || given === `:${name}`;
}
