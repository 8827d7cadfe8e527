// etcd, with one member by default and more with `--nodes`.
import { join } from 'node:path';
import { nodeText } from '../faults/planned-fault.js';
import type { NodeAddress, StoreDefinition } from './store-definition.js';

interface MemberStatus {
  header: { member_id: string };
  /** Omitted while the member knows no leader. */
  leader?: string;
}

export const etcd: StoreDefinition = {
  name: 'etcd',
  program: 'etcd',
  install: '"apt install etcd-server" or "brew install etcd"',
  driver: 'etcd',
  reservedFlags: ['--data-dir', '--listen-client-urls', '--listen-peer-urls', '--config-file'],
  args: ({ host, port, nodes, index, folder, args, failureTimeoutMs }) => {
    const clients = `${args.includes('--cert-file') ? 'https' : 'http'}://${host}:${port}`;
    const peers = nodes.map((node) => `http://${node.host}:${node.peerPort}`);
    const members = peers.map((url, node) => `${nodeText(node)}=${url}`);
    // etcd recommends an election timeout of ten heartbeats.
    const heartbeatMs = Math.floor(failureTimeoutMs / 10);
    const timing = ['--election-timeout', `${failureTimeoutMs}`, '--heartbeat-interval', `${heartbeatMs}`];
    return [
      '--name',
      nodeText(index),
      '--data-dir',
      join(folder, 'data'),
      '--initial-cluster',
      members.join(),
      '--listen-client-urls',
      clients,
      '--advertise-client-urls',
      clients,
      '--listen-peer-urls',
      peers[index]!,
      '--initial-advertise-peer-urls',
      peers[index]!,
      ...(nodes.length > 1 ? timing : []),
      ...args,
    ];
  },
  // A member answers no request until the cluster has a leader, so any reply means that it is ready.
  isReady: async ({ host, port, args }) => {
    if (args.includes('--cert-file')) return true;
    await (await fetch(`http://${host}:${port}/version`, { signal: AbortSignal.timeout(5000) })).text();
    return true;
  },
  cluster: {
    nodes: 1,
    reservedFlags: ['--name', '--initial-cluster', '--cert-file', '--auto-tls', '--peer-cert-file'],
    failureSettings: (timeoutMs) => [`election-timeout ${timeoutMs}`],
    isFormed: async (node) => ((await statusOf(node)).leader ?? '0') !== '0',
    role: async (node) => {
      const { header, leader } = await statusOf(node);
      return leader === header.member_id ? 'leader' : 'follower';
    },
  },
};

/** A member answers this from its own state, so it also works without a quorum. */
async function statusOf({ host, port }: NodeAddress): Promise<MemberStatus> {
  const request = { method: 'POST', body: '{}', signal: AbortSignal.timeout(1000) };
  const reply = await fetch(`http://${host}:${port}/v3/maintenance/status`, request);
  const text = await reply.text();
  if (!reply.ok) throw new Error(`the status request failed with HTTP ${reply.status}`);
  return JSON.parse(text) as MemberStatus;
}
