// What `import ... from 'rkv'` gives: a run as a function, and what a configuration or a driver is written with.
import type { runBench as run } from './embedding.js';

export type { Results } from '../results/schema.js';
export { ConfigurationError, type ConfigurationProblem } from './configuration-error.js';
export {
  type DrawKey,
  type DrawValue,
  type Driver,
  type DriverOptions,
  defineDriver,
  type Outcome,
  type Session,
  type WorkerOptions,
} from './driver.js';
export type { EmbeddedConfig, EmbeddedOptions, EmbeddedRun } from './embedding.js';
export { type PortedDriver, type PortedResult, portedDriver } from './ported/ported-driver.js';
export { type BenchConfigInput, defineBench } from './schema.js';
export type { OperationFigures, WindowFigures } from './sinks/index.js';

/**
 * Runs a benchmark and resolves with its results and the folder of its files: see "From a program" in bench/README.md.
 * What it needs is loaded with the first run, since every driver module imports this file.
 */
export const runBench: typeof run = async (config, options) =>
  (await import('./embedding.js')).runBench(config, options);
