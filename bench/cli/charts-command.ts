// Wraps `rkv charts` (charts/command.ts) in the V8 settings that make drawing faster. It is here because
// charts/ must not import from bench/.
import { chartsCommand as command } from '../../charts/command.js';
import { compilingLate } from '../run/draw-charts.js';

export const chartsCommand: typeof command = {
  ...command,
  handler: (given) => compilingLate(() => command.handler(given)),
};
