import { expect, test } from 'vitest';
import type { NodeRole } from '../../drivers/store/store-definition.js';
import { RoleWatch } from './role-watch.js';

test('a silent leader keeps its role until it says otherwise, and the newest leader comes first', async () => {
  const roles: (NodeRole | undefined)[] = ['leader', 'follower', 'follower'];
  const role = async (node: number) => roles[node] ?? Promise.reject(new Error('down'));
  const watch = new RoleWatch({ nodes: 3, role, onChange: () => {} });
  await watch.ask();
  watch.begin(performance.now(), 1_000_000);
  roles[0] = undefined;
  expect(await watch.ask()).toEqual({ leaders: [], followers: [1, 2] });
  expect(watch.changes).toEqual([]);
  Object.assign(roles, ['leader', 'follower', 'leader']);
  expect(await watch.ask()).toEqual({ leaders: [2, 0], followers: [1] });
  roles[0] = 'follower';
  await watch.ask();
  watch.end();
  expect(watch.initial).toEqual(['leader', 'follower', 'follower']);
  expect(watch.changes).toMatchObject([
    { node: 'node3', role: 'leader' },
    { node: 'node1', role: 'follower' },
  ]);
});
