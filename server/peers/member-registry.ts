/**
 * The numbers that this node gives to members, in the order in which it learns of them; its own is 0. A member keeps
 * its number for as long as the process runs, whatever members join or leave, so that tables of requests, of links and
 * of the members that are up can be arrays. Numbers mean nothing to other nodes: names do.
 *
 * Also the 32 bits that stand for a node in versions, which are made of its name and the same at every node.
 */

import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import type { NodeName } from '../ring/index.js';

/** The largest number of names in one process: what fits the columns of the request table. */
const memberNumbersMax = 0x7fff;

/** The number of this node. */
export const selfNumber = 0;

export class MemberRegistry {
  /** 1 for this node and each member that is up; the links keep it up to date. */
  readonly isUp = new Uint8Array(memberNumbersMax);
  /** 1 for each member, this node included, whose disk was full when it last reported. */
  readonly isDiskFull = new Uint8Array(memberNumbersMax);
  readonly #names: NodeName[] = [];
  readonly #numbers = new Map<string, number>();

  constructor(self: NodeName) {
    assert.equal(this.numberOf(self), selfNumber);
    this.isUp[selfNumber] = 1;
  }

  /** The number of a name, given to it now if it had none. */
  numberOf(name: NodeName): number {
    const known = this.#numbers.get(name);
    if (known !== undefined) return known;
    const number = this.#names.length;
    assert(number < memberNumbersMax, `more than ${memberNumbersMax} names of members`);
    this.#names.push(name);
    this.#numbers.set(name, number);
    return number;
  }

  /** The number of a name, if it has one. */
  find(name: string): number | undefined {
    return this.#numbers.get(name);
  }

  /** The numbers of all members that are up, this node included. */
  allUp(): number[] {
    const up: number[] = [];
    for (let number = 0; number < this.#names.length; number++) if (this.isUp[number] === 1) up.push(number);
    return up;
  }

  nameOf(number: number): NodeName {
    const name = this.#names[number];
    assert(name !== undefined, `no member has number ${number}`);
    return name;
  }
}

/**
 * The 32 bits that stand for a node in versions. Names with the same bits cannot be in one cluster, since two nodes
 * could issue the same version; with 64 members that happens once in two million clusters.
 */
export function nodeIdOf(name: string): number {
  return Number.parseInt(hash('sha256', name, 'hex').slice(0, 8), 16);
}

/** Two of the names that have the same id, if there are such. */
export function nodeIdCollision(names: readonly string[]): readonly [string, string] | undefined {
  const namesById = new Map<number, string>();
  for (const name of names) {
    const id = nodeIdOf(name);
    const other = namesById.get(id);
    if (other !== undefined && other !== name) return [other, name];
    namesById.set(id, name);
  }
  return undefined;
}
