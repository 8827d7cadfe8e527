// Describes what a load's result depends on besides its commands. One hot key in a deep pipeline and many keys without
// one can move in opposite directions.
import { counted } from '../../../results/format.js';
import { formatBytes, formatCount } from '../../../results/text/formats.js';
import type { GroupPlan } from '../../config/bench-plan.js';
import { groupPlans } from '../../config/client-groups.js';
import { keyRangeOf } from '../../config/key-range.js';
import { isPaced } from '../../load/dispatch-load.js';
import { commandText } from '../../workload/custom-commands/command-template.js';
import type { SeriesRun } from '../series/series.js';

export function loadShape({ plan }: SeriesRun): string {
  return groupPlans(plan)
    .map((load) => `${dataText(load)}, ${clientsText(load)}${isPaced(load) ? ', paced' : ''}`)
    .join('; ');
}

function dataText({ keyGenerator, valueGenerator, operations, preload }: GroupPlan): string {
  const commands = [...operations, ...(preload ? [preload] : [])].map(({ command }) => command);
  const uses = (placeholder: string): boolean =>
    commands.some(
      (command) => command === undefined || commandText(command.written ?? '').includes(placeholder),
    );
  if (!uses('{') && !uses('__')) return 'no generated keys';
  const counts = operations.map((one) => keyRangeOf(one.keyGenerator ?? keyGenerator)?.count ?? Number.NaN);
  const count = keyGenerator[0] === 'constant' ? 1 : Math.max(...counts);
  const keys = count === 1 ? '1 key' : `${Number.isFinite(count) ? formatCount(count) : 'unbounded'} keys`;
  const [kind, size] = operations[0]?.valueGenerator ?? valueGenerator;
  return kind === 'fixed_bin' && uses('{value}') ? `${keys} of ${formatBytes(Number(size))}` : keys;
}

function clientsText({
  driver,
  concurrentWorkers,
  connections,
  connectionsPerServer = 1,
  threads,
}: GroupPlan) {
  const depth = Math.round(concurrentWorkers / (connectionsPerServer * threads));
  const isPipelined = ['redis', 'rkv', 'memcached'].includes(driver) && connections === 'shared' && depth > 1;
  return isPipelined ? `pipeline ${depth}` : counted(concurrentWorkers, 'worker');
}
