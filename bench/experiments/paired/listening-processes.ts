// Finds the processes behind a store's URL, if they are on this machine and rkv may look at them. It reads
// /proc, so it finds nothing on other systems.
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { isIPv4 } from 'node:net';
import { endianness } from 'node:os';
import type { BenchPlan } from '../../config/bench-plan.js';

type Endpoint = BenchPlan['endpoints'][number];

/** These programs only pass a connection on, so their CPU time says nothing about the store. */
const forwarders = /^(?:docker-proxy|rootless|slirp4netns|pasta|ssh|socat|kubectl|stunnel|systemd)/;

/** Returns the topmost process that listens at each endpoint, or nothing unless every endpoint has one. */
export function listeningProcesses(endpoints: readonly Endpoint[]): number[] {
  const sockets = endpoints.map(listeningSockets);
  if (sockets.some((inodes) => inodes.length === 0)) return [];
  const owners = socketOwners(new Set(sockets.flat()));
  if (!sockets.every((inodes) => inodes.some((inode) => owners.has(inode)))) return [];
  const pids = [...new Set([...owners.values()].flat())];
  // The CPU time of a process includes its descendants, so it must not be rkv or one of its ancestors.
  const own = lineage(process.pid);
  if (pids.some((pid) => own.includes(pid) || forwarders.test(read(`${pid}/comm`)))) return [];
  return pids.filter((pid) => lineage(pid).every((other) => other === pid || !pids.includes(other)));
}

/** Returns the IPv4 address of a loopback host, or undefined for any other host. */
export function loopbackAddress(host: string): string | undefined {
  if (['localhost', '::1', '0.0.0.0'].includes(host.toLowerCase())) return '127.0.0.1';
  return isIPv4(host) && host.startsWith('127.') ? host : undefined;
}

function listeningSockets({ host, port }: Endpoint): string[] {
  if (host.startsWith('/'))
    return rows('net/unix').flatMap((row) => (row[3] === '00010000' && row[7] === host ? row[6]! : []));
  const address = loopbackAddress(host);
  if (address === undefined) return [];
  const accepted = [
    [0, 0, 0, 0],
    address.split('.').map(Number),
    ...(isIPv4(host) ? [] : [[0, 0, 0, 1]]),
  ].map((bytes) => Buffer.from(endianness() === 'LE' ? bytes.reverse() : bytes).toString('hex'));
  return [...rows('net/tcp'), ...rows('net/tcp6')].flatMap(([, local = '', , state, ...rest]) => {
    const [bound = '', boundPort = ''] = local.toLowerCase().split(':');
    const isMatch =
      state === '0A' && Number.parseInt(boundPort, 16) === port && accepted.includes(bound.slice(-8));
    return isMatch ? rest[5]! : [];
  });
}

function socketOwners(inodes: ReadonlySet<string>): Map<string, number[]> {
  const owners = new Map<string, number[]>();
  for (const pid of attempt(() => readdirSync('/proc'), []).filter((name) => /^\d+$/.test(name)))
    for (const fd of attempt(() => readdirSync(`/proc/${pid}/fd`), [])) {
      const inode = /^socket:\[(\d+)\]$/.exec(attempt(() => readlinkSync(`/proc/${pid}/fd/${fd}`), ''))?.[1];
      if (inode !== undefined && inodes.has(inode))
        owners.set(inode, [...(owners.get(inode) ?? []), Number(pid)]);
    }
  return owners;
}

/** Returns the process and its ancestors. */
function lineage(pid: number): number[] {
  return pid > 0 ? [pid, ...lineage(Number(/^PPid:\s+(\d+)/m.exec(read(`${pid}/status`))?.[1] ?? 0))] : [];
}

function rows(file: string): string[][] {
  return read(file)
    .split('\n')
    .map((line) => line.trim().split(/\s+/));
}

function read(file: string): string {
  return attempt(() => readFileSync(`/proc/${file}`, 'utf8'), '');
}

/** A process may exit at any time, or belong to another user. */
function attempt<T>(get: () => T, otherwise: T): T {
  try {
    return get();
  } catch {
    return otherwise;
  }
}
