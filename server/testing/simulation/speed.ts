// The workload of `npm run perf -- simulation`: five nodes with disks and twenty clients at about five
// requests per second each, under faults, for a few simulated minutes. Prints the ratio of simulated time to
// CPU time as JSON.
import { limitInlining } from '../../../platform/v8-flags.js';
import { networkTimesDefault } from './cluster/simulated-network.js';
import { failuresOf } from './runs/run-result.js';
import { drawSettings } from './runs/settings.js';
import { simulate } from './runs/simulated-run.js';

limitInlining();
const minutes = Number(process.argv[2] ?? 10);
const drawn = drawSettings({ seed: 1, durationMs: minutes * 60_000, nodes: 5 });
const settings = {
  ...drawn,
  nodes: 5,
  ringSize: 64,
  consistency: 'sloppy',
  quorum: { n: 3, r: 2, w: 2 },
  kinds: new Set(['crash', 'kill', 'pause', 'isolate', 'break', 'slow-link', 'slow-disk']),
  paceMs: 4000,
  network: networkTimesDefault,
  storage: 'disk',
  syncMs: 2,
  requestsMax: 256,
  sessions: 20,
  traits: { ...drawn.traits, keys: 100, pipelineMax: 1, thinkMs: 200, putShare: 0.5, deleteShare: 0.05 },
} as const;
const before = process.cpuUsage();
const result = simulate({ settings });
const { user, system } = process.cpuUsage(before);
const { simulatedMs, events, operations } = result;
const broken = failuresOf(result).map(({ id }) => id);
console.log(
  JSON.stringify({ simulatedMs, cpuMs: (user + system) / 1000, events, requests: operations.ok, broken }),
);
