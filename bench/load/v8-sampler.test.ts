import { expect, test } from 'vitest';
import { v8Stacks } from './v8-sampler.js';

function node(id: number, functionName: string, url = '', children: number[] = []) {
  return { id, children, callFrame: { functionName, url, scriptId: '0', lineNumber: 0, columnNumber: 0 } };
}

/** One sample each millisecond. The first belongs to the warm-up. */
const profile = {
  nodes: [
    node(1, '(root)', '', [2, 3, 5]),
    node(2, '(idle)'),
    node(3, 'run', 'file:///app/driver.ts?version=1', [4]),
    node(4, 'send', 'file:///app/node_modules/@redis/client/index.js'),
    node(5, 'awaitBaton', 'file:///rkv/baton.js'),
  ],
  samples: [3, 3, 4, 2, 5],
  timeDeltas: [1000, 1000, 1000, 1000, 1000],
  startTime: 0,
  endTime: 5000,
};

test.each([
  ['unknown', Number.NaN, 1e6, {}],
  ['less, because the thread waited for a core', 1e6, 5e5, {}],
  ['more, because of the event loop', 3e6, 1e6, { '(event loop)': 1e6 }],
])('waiting does not count if the CPU time is %s', (_, cpuNs, ns, rest) => {
  expect(Object.fromEntries(v8Stacks(profile, { fromUs: 1500, toUs: 5000, cpuNs }))).toEqual({
    'run (driver.ts)': ns,
    'run (driver.ts);send [@redis/client]': ns,
    ...rest,
  });
});
