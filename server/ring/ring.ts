/**
 * The ring: the members and the owners of all partitions, at one epoch. A ring is never modified: a change of owners is
 * a new ring with a higher epoch. Which members are up is no part of it. This file also has the first ring of a cluster,
 * and its encoding as JSON.
 */
import assert from 'node:assert/strict';
import * as z from 'zod';
import { checkedRingSize, type NodeName, nodeName, RingError } from './identifiers.js';
import { hashVersion } from './key-placement.js';

export interface Ring {
  /** Rings of different clusters are never compared or merged. */
  readonly clusterId: string;
  /** Counts ownership decisions: of two rings of one cluster, the higher epoch is the newer. */
  readonly epoch: number;
  /** The number of partitions. */
  readonly ringSize: number;
  /** How keys are hashed; a node refuses a ring whose version it does not know. */
  readonly hashVersion: number;
  /** Sorted by name, without repeats. A member's number is its place in this list, and differs between rings. */
  readonly members: readonly NodeName[];
  /** By position: the number of the owner. */
  readonly owners: Int16Array;
}

/** The most members of one cluster: one for each partition of the largest ring. */
export const membersMax = 1024;

/** Creates the first ring of a cluster, with striped owners. Throws a RingError if an option is wrong. */
export function createRing(options: {
  clusterId: string;
  ringSize: number;
  members: readonly NodeName[];
}): Ring {
  const ringSize = checkedRingSize(options.ringSize);
  const members = checkedMembers([...options.members].sort());
  return {
    clusterId: checkedClusterId(options.clusterId),
    epoch: 1,
    ringSize,
    hashVersion,
    members,
    owners: stripe(ringSize, members.length),
  };
}

/** Returns the id; throws a RingError unless it is 1 to 64 letters, digits, dots, dashes or underscores. */
export function checkedClusterId(clusterId: string): string {
  if (!/^[A-Za-z0-9._-]{1,64}$/.test(clusterId)) {
    throw new RingError(
      'bad-cluster-id',
      `${JSON.stringify(clusterId.slice(0, 64))} is not a valid cluster id: use 1 to 64 letters, digits, dots, dashes or underscores, for example rkv.`,
    );
  }
  return clusterId;
}

/** Returns a sorted list of members; throws a RingError if it is empty, too long, out of order or repetitive. */
function checkedMembers(members: readonly NodeName[]): readonly NodeName[] {
  if (members.length === 0 || members.length > membersMax) {
    throw new RingError('bad-members', `A ring must have 1 to ${membersMax} members, got ${members.length}.`);
  }
  for (let i = 1; i < members.length; i++) {
    const [before, member] = [members[i - 1]!, members[i]!];
    if (before === member) {
      throw new RingError('bad-members', `${member} is listed twice: member names must be unique.`);
    }
    if (before > member) {
      throw new RingError('bad-members', `${before} comes before ${member}: members must be sorted by name.`);
    }
  }
  return Object.freeze([...members]);
}

/** The number of neighbouring partitions that should have distinct owners: one more than the usual n of 3. */
export const targetN = 4;

/**
 * Owners by position, as member numbers 0..members-1, when all members are placed at once: Riak Core's sequential claim.
 * Members differ by one partition at most. With four members or more, any four neighbouring partitions have distinct
 * owners, also around the wrap from the last partition to the first. It ignores earlier owners: to move few partitions
 * when members join or leave is the task of the claim (membership/claim.ts).
 *
 * Three members on a ring of 16 give `abcabcabcabcabca` (37.5 %, 31.3 %, 31.3 %). Five on 16 would end in
 * `...e|a` and meet `abc` around the wrap, so the last round is filled up to four and the earlier rounds give
 * one each: `abce abde acde abcd`.
 */
export function stripe(ringSize: number, members: number): Int16Array {
  assert(Number.isInteger(ringSize) && ringSize > 0, `ring size ${ringSize}`);
  assert(Number.isInteger(members) && members > 0 && members <= 0x7fff, `${members} members`);
  const rounds = Math.floor(ringSize / members);
  const rest = ringSize % members;
  const missing = rest > 0 && rest < targetN ? targetN - rest : 0;
  // Fewer than four members cannot be spaced; else a round may lose members only while four stay in it.
  const canFill = missing > 0 && rounds * (members - targetN) >= missing;
  return canFill ? filledStripe(ringSize, members) : plainStripe(ringSize, members);
}

function plainStripe(ringSize: number, members: number): Int16Array {
  return Int16Array.from({ length: ringSize }, (_, position) => position % members);
}

/**
 * The last round becomes members 0..3; those of them that the plain stripe would not have placed there leave
 * one earlier round each. The lowest leaves the last of the full rounds, the next ones the rounds before it:
 * in this order no member loses distance twice between two of its partitions, so all keep four.
 */
function filledStripe(ringSize: number, members: number): Int16Array {
  const rounds = Math.floor(ringSize / members);
  const rest = ringSize % members;
  const skipsPerRound = Math.ceil((targetN - rest) / rounds);
  const owners = new Int16Array(ringSize);
  let position = 0;
  for (let round = 0; round < rounds; round++) {
    const skipFrom = rest + (rounds - 1 - round) * skipsPerRound;
    const skipEnd = Math.min(skipFrom + skipsPerRound, targetN);
    for (let member = 0; member < members; member++) {
      if (member < skipFrom || member >= skipEnd) owners[position++] = member;
    }
  }
  for (let member = 0; member < targetN; member++) owners[position++] = member;
  assert.equal(position, ringSize);
  return owners;
}

/** The version of the JSON format. */
const format = 1;

const schema = z.strictObject({
  format: z.literal(format),
  clusterId: z.string(),
  epoch: z.int().min(0),
  ringSize: z.int(),
  hashVersion: z.literal(hashVersion),
  members: z.array(z.string()),
  owners: z.array(z.int().min(0)),
});

/** The ring as JSON, in which clients get it (RKV.RING). The text is canonical: equal rings give equal texts. */
export function encodeRing(ring: Ring): string {
  const { clusterId, epoch, ringSize, hashVersion, members } = ring;
  return JSON.stringify({
    format,
    clusterId,
    epoch,
    ringSize,
    hashVersion,
    members,
    owners: Array.from(ring.owners),
  });
}

/**
 * Reads what encodeRing wrote, and checks everything, since it may come from a node of another version. Throws a
 * RingError that names the first mistake.
 */
export function decodeRing(text: string): Ring {
  const parsed = schema.safeParse(parseJson(text));
  if (!parsed.success) {
    const issue = parsed.error.issues[0];
    const where = issue === undefined || issue.path.length === 0 ? '' : ` at ${issue.path.join('.')}`;
    throw new RingError('bad-ring-text', `Invalid ring${where}: ${issue?.message}.`, {
      cause: parsed.error,
    });
  }
  const { clusterId, epoch, owners } = parsed.data;
  const ringSize = checkedRingSize(parsed.data.ringSize);
  const members = checkedMembers(parsed.data.members.map(nodeName));
  if (owners.length !== ringSize) {
    throw new RingError('bad-ring-text', `Invalid ring: ${owners.length} owners for ${ringSize} partitions.`);
  }
  const stranger = owners.find((owner) => owner >= members.length);
  if (stranger !== undefined) {
    throw new RingError(
      'bad-ring-text',
      `Invalid ring: it refers to owner ${stranger}, but has only ${members.length} members.`,
    );
  }
  return {
    clusterId: checkedClusterId(clusterId),
    epoch,
    ringSize,
    hashVersion,
    members,
    owners: Int16Array.from(owners),
  };
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new RingError('bad-ring-text', `The ring is not valid JSON: ${(cause as Error).message}.`, {
      cause,
    });
  }
}
