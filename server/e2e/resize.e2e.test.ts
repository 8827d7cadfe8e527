/**
 * Resizes the ring of real disk-backed servers under load. No server may return a missing or stale value for
 * an acknowledged write. Runs the compiled output.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { afterEach, describe, expect, it } from 'vitest';
import type * as ServerModule from '../index.js';

const root = dirname(dirname(dirname(fileURLToPath(import.meta.url))));
const dist = resolve(root, process.env.RKV_DIST ?? 'dist');
const server = (await import(pathToFileURL(join(dist, 'server', 'index.js')).href)) as typeof ServerModule;
type Client = Awaited<ReturnType<typeof server.RkvClient.connect>>;

const endings: (() => Promise<unknown> | unknown)[] = [];
afterEach(async () => {
  for (const end of endings.splice(0).reverse()) await end();
});

const keysPerWriter = 100;
/** Generous, for busy machines. The servers enforce their own deadlines. */
const untilMsMax = 240_000;
const answerMsMax = 60_000;
const lateMsMax = 30_000;

describe('a cluster of three servers', () => {
  it('resizes from 16 to 64 to 32 partitions under load, with one aborted resize and a kill', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'rkv-resize-'));
    endings.push(() => rmSync(directory, { recursive: true, force: true }));
    const data = { directory, durability: { kind: 'os' as const } };
    // Use dedicated addresses so no other test takes the killed server's ports.
    const cluster = await server.startLocalCluster({ nodes: 3, ringSize: 16, data, ownHosts: true });
    endings.push(() => cluster.stop());
    const connect = async (index: number) => {
      const { host, clientPort } = cluster.members[index]!;
      const client = await server.RkvClient.connect({ host, port: clientPort, timeoutMs: answerMsMax });
      endings.push(() => client.close());
      return client;
    };
    const clients = [await connect(0), await connect(1)] as const;
    const load = new VerifiedLoad(clients);
    endings.push(() => load.stop());
    await load.filled();

    await resize(clients[0], 64);
    await until('the ring has 64 partitions', () => sizeIs(clients, 64));
    await load.another(800);

    await resize(clients[1], 128);
    const given = await clients[0].administer('resize', 'abort');
    expect(given.text).toMatch(/cancelled|not being resized/);
    const kept = given.isOk ? 64 : 128;
    await until('the resize is over', () => sizeIs(clients, kept));

    await resize(clients[0], 32);
    await cluster.kill(2, 'SIGKILL');
    await load.another(300);
    await cluster.restart(2);
    await until('the ring has 32 partitions', () => sizeIs(clients, 32));
    await load.another(800);
    await load.stop();
    expect(load.problems).toEqual([]);
    expect(load.late).toBeLessThan(load.operations / 50);

    const third = await connect(2);
    await until('the third server has all back', async () => (await load.wrongAt(third)).length === 0);
    for (const client of clients) expect(await load.wrongAt(client)).toEqual([]);
    expect(String(await third.send('DBSIZE'))).toBe(`${load.latest.size}`);
  }, 600_000);
});

/** Each writer rewrites its own keys with increasing numbers and reads them from the other server. */
class VerifiedLoad {
  /** The last acknowledged values. */
  readonly latest = new Map<string, number>();
  readonly problems: string[] = [];
  operations = 0;
  /**
   * Reads that needed a retry. When a new ring takes over, a get may miss a write from the last few
   * milliseconds (architecture.md, Known limits).
   */
  late = 0;
  #isOver = false;
  readonly #writers: Promise<void>[];

  constructor(clients: readonly [Client, Client]) {
    this.#writers = [0, 1].flatMap((at) =>
      [0, 1, 2].map((number) => this.#write(`${at}.${number}`, clients[at]!, clients[1 - at]!)),
    );
  }

  async #write(name: string, here: Client, there: Client): Promise<void> {
    for (let number = 1; !this.#isOver; number++) {
      const key = `${name}.${number % keysPerWriter}`;
      try {
        await here.put(key, `${number}`);
        this.latest.set(key, number);
        const value = await this.#read(there, key, `${number}`);
        if (value !== `${number}`)
          this.problems.push(`${key} is ${value ?? 'missing'}, and ${number} was acknowledged`);
      } catch (error) {
        // Rejected or unknown outcome: the write may have been applied.
        if (!/UNAVAILABLE|UNCERTAIN/.test(String(error))) this.problems.push(String(error));
      }
      this.operations++;
    }
  }

  /** Polls a key until the server returns the expected value or the retries run out. */
  async #read(client: Client, key: string, expected: string): Promise<string | undefined> {
    const deadlineMs = performance.now() + lateMsMax;
    for (let asked = 1; ; asked++) {
      const value = (await client.get(key)).value?.toString();
      if (value === expected || performance.now() > deadlineMs) return value;
      if (asked === 1) this.late++;
    }
  }

  filled(): Promise<void> {
    return until('all keys are there', () => this.latest.size === 6 * keysPerWriter);
  }

  async another(operations: number): Promise<void> {
    const end = this.operations + operations;
    await until(`${operations} more operations are done`, () => this.operations >= end);
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#writers);
  }

  /** Returns the keys for which a server lacks the acknowledged value or a newer one. */
  async wrongAt(client: Client): Promise<string[]> {
    const keys = [...this.latest];
    const found = await Promise.all(keys.map(([key]) => client.get(key)));
    return keys.flatMap(([key, number], at) =>
      Number(found[at]!.value?.toString()) >= number ? [] : [`${key}: ${found[at]!.value} for ${number}`],
    );
  }
}

async function resize(client: Client, size: number): Promise<void> {
  await until(`the resize to ${size} is committed`, async () => {
    await client.administer('resize', `${size}`);
    const plan = await client.administer('plan');
    return plan.isOk && (await client.administer('commit')).isOk;
  });
}

/** Waits until all servers use a ring of that size and no transfers are pending. */
async function sizeIs(clients: readonly Client[], size: number): Promise<boolean> {
  const rings = await Promise.all(clients.map((client) => client.administer('ring')));
  const statuses = await Promise.all(clients.map((client) => client.administer('ring-status')));
  return (
    rings.every(({ data }) => data.ringSize === size) &&
    statuses.every(({ text }) => text.includes('No pending changes'))
  );
}

async function until(what: string, isSo: () => boolean | Promise<boolean>): Promise<void> {
  const deadlineMs = performance.now() + untilMsMax;
  while (!(await isSo())) {
    if (performance.now() > deadlineMs) throw new Error(`timed out waiting for: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}
