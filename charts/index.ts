// The public API of the charts package.

export {
  drawComparison,
  drawFolder,
  drawHistory,
  drawRun,
} from './draw-run.js';
