import { expect, test } from 'vitest';
import type { BenchConfigInput } from '../../config/schema.js';
import { planSweep } from './plan-sweep.js';

const plan = (config: BenchConfigInput, ...vary: string[]) =>
  planSweep({ config, flags: { endpoint: ['redis://127.0.0.1:1'] }, vary, repeats: '1' });

test('a varied flag must change at least one group', async () => {
  const groups = { web: { rate: 100 }, batch: { rate: 50 } };
  await expect(plan({ groups }, 'workers=1,2', 'rate=1,2')).rejects.toThrow(
    /rate has no effect.*--vary web\.rate=/,
  );
  await plan({ groups }, 'workers=1,2', 'web.rate=1,2');
  await plan({ groups: { ...groups, batch: {} } }, 'rate=1,2');
});
