// `rkv charts` (charts/command.ts) as the command line runs it: from the bundle of `rkv bench`, and compiled as after a run.
import { chartsCommand as command } from '../../charts/command.js';
import { compilingLate } from '../run/draw-charts.js';

export const chartsCommand: typeof command = {
  ...command,
  handler: (given) => compilingLate(() => command.handler(given)),
};
