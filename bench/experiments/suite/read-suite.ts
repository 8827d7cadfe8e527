// Reads a built-in suite or a suite file, and picks its loads. Their settings are validated when they are planned.
import { existsSync } from 'node:fs';
import * as z from 'zod';
import { ConfigurationError } from '../../../platform/configuration-error.js';
import { oneLine } from '../../../results/format.js';
import { overlaid } from '../../config/config-layer.js';
import { ResolvedConfig } from '../../config/resolved-config.js';
import type { BenchConfigInput } from '../../config/schema.js';
import { kvSuite } from './kv-suite.js';
import { redisSuite } from './redis-suite.js';

export interface WrittenLoad {
  readonly name: string;
  readonly config: BenchConfigInput;
  readonly metrics: readonly string[] | undefined;
}

const builtInSuites = new Map<string, unknown>([
  ['kv', kvSuite],
  ['redis', redisSuite],
]);

const settingsSchema = z.looseObject(
  { metrics: z.array(z.string(), 'expected a list such as [p99]').min(1).optional() },
  'expected the settings of a configuration',
);
const suiteSchema = settingsSchema.extend({
  loads: z
    .record(z.string(), settingsSchema, 'expected named loads, as in loads: { reads: { workload: ycsb-c } }')
    .refine((loads) => Object.keys(loads).length > 0, 'is empty; add a load'),
});
const namePattern = /^\w[\w.-]{0,59}$/;

export function isBuiltInSuite(suite: string): boolean {
  return builtInSuites.has(suite);
}

/** Rejects with a ConfigurationError. */
export async function readSuite(suite: string, patterns: readonly string[] = []): Promise<WrittenLoad[]> {
  return pickLoads(parseSuite(builtInSuites.get(suite) ?? (await readFile(suite))), patterns);
}

async function readFile(file: string): Promise<unknown> {
  if (!existsSync(file)) refuse('--suite', `"${file}" is not a file; the built-in suites are kv and redis`);
  const { config, problems } = await ResolvedConfig.from(file);
  if (problems.length === 0) return config;
  throw new ConfigurationError(
    problems.map((one) => ({ ...one, path: one.path.replace('--config', '--suite') })),
  );
}

export function parseSuite(written: unknown): WrittenLoad[] {
  const parsed = suiteSchema.safeParse(written);
  if (!parsed.success)
    throw new ConfigurationError(
      parsed.error.issues.map(({ path, message }) => ({
        path: oneLine(path.join('.')) || '--suite',
        message,
      })),
    );
  const { loads, metrics: sharedMetrics, ...shared } = parsed.data;
  return Object.entries(loads).map(([name, { metrics = sharedMetrics, ...own }]) => {
    if (!namePattern.test(name))
      refuse(
        'loads',
        `"${oneLine(name)}" is not a valid name; use up to 60 letters, digits, ".", "_" and "-"`,
      );
    return { name, metrics, config: overlaid(shared, own) };
  });
}

function pickLoads(loads: WrittenLoad[], patterns: readonly string[]): WrittenLoad[] {
  if (patterns.length === 0) return loads;
  const picked = patterns
    .flatMap((list) => list.split(','))
    .flatMap((pattern) => {
      const parts = pattern.split(/\*+/).map((part) => part.replace(/\W/g, '\\$&'));
      const matcher = new RegExp(`^${parts.join('.*')}$`);
      const found = loads.filter(({ name }) => matcher.test(name));
      if (found.length > 0) return found;
      const names = oneLine(loads.map(({ name }) => name).join(', '), 1500);
      return refuse('--load', `no load matches "${oneLine(pattern)}"; the suite has ${names}`);
    });
  return loads.filter((load) => picked.includes(load));
}

function refuse(path: string, message: string): never {
  throw new ConfigurationError([{ path, message }]);
}
