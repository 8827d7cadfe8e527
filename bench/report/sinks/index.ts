/** Live sinks publish the metrics of a run while it is in progress. */
export { LiveSinks } from './live-sinks.js';
export { type OperationFigures, type Sink, type WindowFigures, windowFigures } from './sink.js';
