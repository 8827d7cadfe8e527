/**
 * Checks every pod in the repository's YAML files against the Pod Security Standard `restricted`:
 * https://kubernetes.io/docs/concepts/security/pod-security-standards/
 *
 * Fields for which the standard allows only some values, and which no pod of ours needs, must be absent.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import * as z from 'zod';

const absent = z.never().optional();
const off = z.literal(false).optional();
const seccompProfile = z.object({ type: z.enum(['RuntimeDefault', 'Localhost']) });
const handler = z.object({ host: absent }).optional();
const action = z.object({ httpGet: handler, tcpSocket: handler }).optional();

/** A container inherits these settings from its pod, and can override them. */
const inherited = z.object({
  runAsNonRoot: z.literal(true),
  runAsUser: z.int().min(1),
  seccompProfile,
  appArmorProfile: absent,
  seLinuxOptions: absent,
  windowsOptions: absent,
});

const container = z.object({
  securityContext: inherited.partial().extend({
    allowPrivilegeEscalation: z.literal(false),
    capabilities: z.object({
      drop: z.array(z.string()).refine((names) => names.includes('ALL')),
      add: z.array(z.literal('NET_BIND_SERVICE')).optional(),
    }),
    privileged: off,
    procMount: absent,
  }),
  ports: z.array(z.object({ hostPort: absent })).optional(),
  startupProbe: action,
  livenessProbe: action,
  readinessProbe: action,
  lifecycle: z.object({ postStart: action, preStop: action }).optional(),
});

const volumeField = z.enum([
  'name',
  'configMap',
  'csi',
  'downwardAPI',
  'emptyDir',
  'ephemeral',
  'persistentVolumeClaim',
  'projected',
  'secret',
]);

const restrictedPod = z.object({
  metadata: z.object({
    annotations: z.record(z.string().regex(/^(?!container\.apparmor\.)/), z.string()).optional(),
  }),
  spec: z.object({
    hostNetwork: off,
    hostPID: off,
    hostIPC: off,
    securityContext: inherited.extend({ sysctls: absent }),
    containers: z.array(container),
    initContainers: z.array(container).optional(),
    ephemeralContainers: absent,
    volumes: z.array(z.partialRecord(volumeField, z.unknown())).optional(),
  }),
});

interface Pod {
  spec: {
    securityContext?: { fsGroup?: number };
    containers: { volumeMounts?: { readOnly?: boolean }[] }[];
  };
}

/** Finds pods and pod templates at any depth, so that every kind of workload is covered. */
function podsIn(value: unknown): Pod[] {
  if (typeof value !== 'object' || value === null) return [];
  return (value as Partial<Pod>).spec?.containers ? [value as Pod] : Object.values(value).flatMap(podsIn);
}

const root = fileURLToPath(new URL('../..', import.meta.url));
const pods = ['bench', 'bin', 'docs', 'drivers', 'server'].flatMap((folder) =>
  readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .filter((file) => /\.ya?ml$/.test(file))
    .flatMap((file) =>
      parseAllDocuments(readFileSync(join(root, folder, file), 'utf8'))
        .flatMap((document) => podsIn(document.toJS()))
        .map((pod) => ({ file, pod })),
    ),
);

test('the pods of the server and of the benchmark are found', () => {
  expect(pods.length).toBeGreaterThanOrEqual(5);
});

test.each(pods)('a pod in $file meets the standard', ({ pod }) => {
  expect(restrictedPod.safeParse(pod).error?.issues).toBeUndefined();
});

test.each(pods)('a pod in $file can write to its volumes without root', ({ pod: { spec } }) => {
  const writes = spec.containers.some(({ volumeMounts = [] }) =>
    volumeMounts.some(({ readOnly }) => !readOnly),
  );
  expect(!writes || spec.securityContext?.fsGroup !== undefined).toBe(true);
});
