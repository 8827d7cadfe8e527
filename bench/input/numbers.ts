export { parseDurationMs, readNumber, readRate } from '../../platform/numbers.js';
