// The entry point of `rkv charts` (charts/command.ts). It is here so that it starts from the bundle of `rkv bench`
// (bin/bundle.js), which loads faster than single files.
import { chartsCommand as command } from '../../charts/command.js';
import { compilingLate } from '../run/draw-charts.js';

export const chartsCommand: typeof command = {
  ...command,
  handler: (given) => compilingLate(() => command.handler(given)),
};
