// Draws what a run, a search or a comparison left. charts/ is imported after the load, since the drawing libraries are large and slow
// to load.
import { compileLate } from '../load/late-compiling.js';

/** Draws the run's PNGs and its report into its folder and returns their paths; `onChart` is called before each one. */
export async function drawCharts(folder: string, onChart: (name: string) => void): Promise<string[]> {
  const { drawRun } = await import('../../charts/index.js');
  return compilingLate(() => drawRun(folder, { onChart }));
}

/** Most of Vega's code runs too briefly to repay the optimising compiler, which competes with the thread that paints. */
export async function compilingLate<Result>(draw: () => Result | Promise<Result>): Promise<Result> {
  const compileAsUsual = compileLate();
  try {
    return await draw();
  } finally {
    compileAsUsual();
  }
}

/** Draws what a comparison found as `pngPath`. */
export async function drawComparison(comparison: unknown, pngPath: string): Promise<string> {
  const charts = await import('../../charts/index.js');
  return charts.drawComparison(comparison, pngPath);
}

/** Draws the picture of a search or of a comparison into its folder. */
export async function drawFindings(folder: string): Promise<string[]> {
  const { drawFolder } = await import('../../charts/index.js');
  return drawFolder(folder);
}
