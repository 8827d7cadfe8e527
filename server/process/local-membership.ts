/**
 * Joins and leaves of the servers of a local cluster, through the same commands as an operator uses: stage, plan, commit,
 * and wait until all transfers are done.
 */
import * as z from 'zod';
import { RkvClient } from '../client/index.js';
import { definiteError, ServerError } from '../server-error.js';
import type { ServerMember } from './start-server.js';

const pollMs = 25;
/** Longer than a person waits for a cluster to settle. */
const settleTimeoutMs = 120_000;
/** For repeated attempts: the claimant may be changing, or still finishing another change. */
const commitTimeoutMs = 30_000;

/** A cluster waits twice this long for members that it did not start. */
const missingAfterMs = 3000;

const statusSchema = z.looseObject({
  members: z.array(z.looseObject({ name: z.string(), status: z.string(), pending: z.number().nullable() })),
});
const transfersSchema = z.looseObject({
  nodes: z.array(z.looseObject({ transfers: z.array(z.unknown()) })),
});

const ringStatusSchema = z.looseObject({ unreachable: z.array(z.string()) });

/**
 * Members that this cluster did not start and cannot reach: data directories remember every server that ever joined.
 * Resolves when only such members have been missing for a while, according to the server at `at`, or with an empty list
 * when `isOver`.
 */
export async function missingMembers(options: {
  at: Pick<ServerMember, 'host' | 'clientPort'>;
  given: readonly string[];
  isOver: () => boolean;
}): Promise<string[]> {
  const { at, given, isOver } = options;
  // Nearly always all members are linked sooner.
  await new Promise((resolve) => setTimeout(resolve, missingAfterMs));
  if (isOver()) return [];
  return withClient(at, async (client) => {
    let missing: string[] = [];
    let sinceMs = performance.now();
    await until('all other members are linked', settleTimeoutMs, async () => {
      const { unreachable } = ringStatusSchema.parse((await client.administer('ring-status')).data);
      const status = await statusOf(client);
      missing = [...status.keys()].filter(
        (name) => status.get(name) === 'down' || unreachable.includes(name),
      );
      if (missing.length === 0 || missing.some((name) => given.includes(name))) sinceMs = performance.now();
      return isOver() || performance.now() - sinceMs >= missingAfterMs;
    });
    return isOver() ? [] : missing;
  });
}

/** Lets `member`, which runs alone, join the cluster of the others. */
export async function joinLocally(member: ServerMember, others: readonly ServerMember[]): Promise<void> {
  const [first] = others;
  if (first === undefined)
    throw definiteError('refused', 'No other server of the cluster is running, so none can be joined.');
  await withClient(member, (client) => administer(client, 'join', `${first.host}:${first.clientPort}`));
  await withClient(first, (client) => commitStaged(client));
  const all = [...others, member];
  await untilSettled(all, (status) => status.get(member.name) === 'valid');
}

/** Calls `end` when the member has handed over all its data. */
export async function leaveLocally(
  member: ServerMember,
  others: readonly ServerMember[],
  end: () => Promise<void>,
): Promise<void> {
  const [first] = others;
  if (first === undefined)
    throw definiteError('refused', `${member.name} is the last server and cannot leave.`);
  await withClient(first, async (client) => {
    await administer(client, 'leave', member.name);
    await commitStaged(client);
    // After that it refuses clients.
    await until(`${member.name} has handed over its data`, settleTimeoutMs, async () => {
      const status = (await statusOf(client)).get(member.name);
      return status === undefined || status === 'exiting' || status === 'invalid';
    });
  });
  await end();
  await untilSettled(others, (status) => !status.has(member.name));
}

async function commitStaged(client: RkvClient): Promise<void> {
  let why = '';
  await until('the change is committed', commitTimeoutMs, async () => {
    const planned = await client.administer('plan');
    const reply = planned.isOk ? await client.administer('commit') : planned;
    why = reply.text;
    return reply.isOk;
  }).catch((error: unknown) => {
    throw why === '' ? error : definiteError('refused', `The change was not committed: ${why}`);
  });
}

async function administer(client: RkvClient, verb: string, word: string): Promise<void> {
  const { isOk, text } = await client.administer(verb, word);
  if (!isOk) throw definiteError('refused', `${verb} ${word} was refused: ${text}`);
}

async function untilSettled(
  members: readonly ServerMember[],
  isSo: (status: ReadonlyMap<string, string>) => boolean,
): Promise<void> {
  for (const member of members)
    await withClient(member, (client) =>
      until(`${member.name} has settled`, settleTimeoutMs, async () => {
        const { data } = await client.administer('member-status');
        const found = statusSchema.parse(data).members;
        const isQuiet = found.every(({ pending, status }) => pending === null && isAtRest(status));
        if (!isQuiet || !isSo(new Map(found.map(({ name, status }) => [name, status])))) return false;
        const { nodes } = transfersSchema.parse((await client.administer('transfers')).data);
        return nodes.every(({ transfers }) => transfers.length === 0);
      }),
    );
}

/** Nothing is transferred for a member that is down. */
function isAtRest(status: string): boolean {
  return status === 'valid' || status === 'down';
}

async function statusOf(client: RkvClient): Promise<Map<string, string>> {
  const { data } = await client.administer('member-status');
  return new Map(statusSchema.parse(data).members.map(({ name, status }) => [name, status]));
}

async function withClient<T>(
  { host, clientPort }: Pick<ServerMember, 'host' | 'clientPort'>,
  use: (client: RkvClient) => Promise<T>,
): Promise<T> {
  const client = await RkvClient.connect({ host, port: clientPort });
  try {
    return await use(client);
  } finally {
    client.close();
  }
}

async function until(what: string, timeoutMs: number, isSo: () => Promise<boolean>): Promise<void> {
  const endMs = performance.now() + timeoutMs;
  while (!(await isSo())) {
    if (performance.now() > endMs)
      throw new ServerError('timeout', `Timed out after ${timeoutMs} ms, waiting until ${what}.`);
    await new Promise((resolve) => setTimeout(resolve, pollMs));
  }
}
