// The public API of the charts package.

export { chartsCommand } from './command.js';
export { comparisonChart } from './comparison-chart.js';
export {
  type DrawRunOptions,
  drawCompared,
  drawComparison,
  drawFolder,
  drawHistory,
  drawLatency,
  drawRun,
  drawSummary,
  drawThroughput,
} from './draw-run.js';
export { heatChart } from './heat-chart.js';
export { type ChartedHistory, historyChart } from './history-chart.js';
export { latencyChart, throughputChart } from './operation-chart.js';
export { percentileChart } from './percentile-chart.js';
export { ChartError, toPng, toSvg } from './render.js';
export { type LabelledRun, runsChart } from './runs-chart.js';
export { searchChart } from './search-chart.js';
export { summaryChart } from './summary-chart.js';
