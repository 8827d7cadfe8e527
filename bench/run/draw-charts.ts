// Draws the charts of a run, search or comparison. charts/ is imported on demand because its libraries are
// slow to load.
import { compileLate } from '../../platform/v8-flags.js';

/**
 * Writes the run's PNGs and HTML report to its folder and returns their paths. `onChart` is called before
 * each one.
 */
export async function drawCharts(folder: string, onChart: (name: string) => void): Promise<string[]> {
  const { drawRun } = await import('../../charts/index.js');
  return compilingLate(() => drawRun(folder, { onChart }));
}

/** Delays V8's optimizing compiler, because most of Vega's code runs too briefly to benefit from it. */
export async function compilingLate<Result>(draw: () => Result | Promise<Result>): Promise<Result> {
  const compileAsUsual = compileLate();
  try {
    return await draw();
  } finally {
    compileAsUsual();
  }
}

/** Draws a comparison's chart to `pngPath`. */
export async function drawComparison(comparison: unknown, pngPath: string): Promise<string> {
  const charts = await import('../../charts/index.js');
  return charts.drawComparison(comparison, pngPath);
}

/** Draws the chart of a search or comparison into its folder. */
export async function drawFindings(folder: string): Promise<string[]> {
  const { drawFolder } = await import('../../charts/index.js');
  return drawFolder(folder);
}
