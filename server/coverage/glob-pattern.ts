/**
 * Redis-compatible glob patterns for KEYS and SCAN: `*` matches any bytes, `?` one byte, `[a-c]` and `[^a-c]`
 * a class, and a backslash escapes the next byte. A pattern is compiled once. Matching never recurses and
 * only backtracks to the last star, so the cost is at most the pattern length times the key length. A step
 * limit caps the cost further. This avoids the exponential matching time that Redis had on patterns like
 * `*a*a*a*a*b` (CVE-2022-36021).
 */

/** Results of `matches`. */
export const noMatch = 0;
export const match = 1;
/** The pattern exceeded its step limit on this key, so the result is unknown. */
export const tooCostly = -1;

const anyByte = -1;
const star = -2;
/** Character classes are numbered downwards from here. */
const firstClass = -3;

export class GlobPattern {
  /** Each token is a byte (0..255), `anyByte`, `star`, or the class with index `firstClass - token`. */
  readonly #tokens: Int32Array;
  readonly #classes: Uint8Array[] = [];
  readonly #stepsMax: number;
  /** Total matching steps over all keys. The caller ends a page early when it has taken too many steps. */
  steps = 0;

  /** `stepsMax` limits the work per key. */
  constructor(pattern: Buffer, stepsMax = 1_000_000) {
    this.#tokens = Int32Array.from(this.#compile(pattern));
    this.#stepsMax = stepsMax;
  }

  matches(key: Buffer): number {
    const tokens = this.#tokens;
    // Redis skips its matching loop for an empty key, so only the empty pattern matches it.
    if (key.length === 0) return tokens.length === 0 ? match : noMatch;
    let [token, at] = [0, 0];
    let [starToken, starAt] = [-1, 0];
    let steps = 0;
    while (at < key.length) {
      if (++steps > this.#stepsMax) {
        this.steps += steps;
        return tooCostly;
      }
      if (token < tokens.length && tokens[token] === star) {
        starToken = token++;
        starAt = at;
      } else if (token < tokens.length && this.#takes(tokens[token]!, key[at]!)) {
        token++;
        at++;
      } else if (starToken >= 0) {
        // Let the last star consume one more byte. Earlier stars need no backtracking, because they consumed
        // as little as possible.
        token = starToken + 1;
        at = ++starAt;
      } else {
        this.steps += steps;
        return noMatch;
      }
    }
    this.steps += steps;
    while (token < tokens.length && tokens[token] === star) token++;
    return token === tokens.length ? match : noMatch;
  }

  #takes(token: number, byte: number): boolean {
    if (token >= 0) return token === byte;
    return token === anyByte || this.#classes[firstClass - token]![byte] === 1;
  }

  #compile(pattern: Buffer): number[] {
    const tokens: number[] = [];
    for (let at = 0; at < pattern.length; at++) {
      const byte = pattern[at]!;
      if (byte === 0x2a) {
        if (tokens.at(-1) !== star) tokens.push(star);
      } else if (byte === 0x3f) tokens.push(anyByte);
      else if (byte === 0x5b) {
        tokens.push(firstClass - this.#classes.length);
        at = this.#class(pattern, at + 1);
      } else if (byte === 0x5c && at + 1 < pattern.length) tokens.push(pattern[++at]!);
      else tokens.push(byte);
    }
    return tokens;
  }

  /**
   * Parses a class, starting after its opening bracket, and returns the offset of its last byte. The closing
   * bracket is optional.
   */
  #class(pattern: Buffer, start: number): number {
    const members = new Uint8Array(256);
    let at = start;
    const isNot = pattern[at] === 0x5e;
    if (isNot) at++;
    for (; at < pattern.length && pattern[at] !== 0x5d; at++) {
      if (pattern[at] === 0x5c && at + 1 < pattern.length) members[pattern[++at]!] = 1;
      else if (at + 2 < pattern.length && pattern[at + 1] === 0x2d) {
        addRange(members, pattern[at]!, pattern[at + 2]!);
        at += 2;
      } else members[pattern[at]!] = 1;
    }
    this.#classes.push(isNot ? members.map((member) => 1 - member) : members);
    return Math.min(at, pattern.length - 1);
  }
}

/**
 * Adds a byte range whose bounds may be in either order. As with C's signed char, bytes from 128 up are
 * negative.
 */
function addRange(members: Uint8Array, one: number, other: number): void {
  const [a, b] = [(one << 24) >> 24, (other << 24) >> 24];
  for (let byte = Math.min(a, b); byte <= Math.max(a, b); byte++) members[byte & 255] = 1;
}
