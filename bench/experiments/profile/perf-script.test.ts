import fc from 'fast-check';
import { expect, test } from 'vitest';
import { propertyRuns } from '../../../platform/testing/property-runs.js';
import { foldedText, parseFolded } from '../../../results/stacks.js';
import { PerfScript } from './perf-script.js';

function parse(...lines: string[]): PerfScript {
  const script = new PerfScript({ fromSeconds: 10, toSeconds: 20 });
  for (const line of lines) script.addLine(line);
  script.endSample();
  return script;
}

test('reads the stacks of the measured phase', () => {
  const frames = [
    '\tffffffff817d134f vfs_write ([kernel.kallsyms])',
    '\t           f82ec write@@GLIBC_2.34 (/usr/lib/libc-2.31.so)',
    '\t           9cb8f reply.part.0.cold (/opt/my store (2)/server)',
    '\t           9cb00 reply (/opt/my store (2)/server)',
    '\t           71346 (anonymous namespace)::run (/opt/server (deleted))',
    '\tffffffffffffffff [unknown] ([unknown])',
    '',
  ];
  const script = parse(
    ...[9, 11, 12, 21].flatMap((seconds) => [`  ${seconds}.000100: cpu-clock: `, ...frames]),
  );
  expect([...script.counts]).toEqual([
    ['(anonymous namespace)::run;reply;write [libc];vfs_write [kernel]', 2],
  ]);
  expect(script.seesKernel).toBe(true);
});

test('reads samples without stacks, symbols or access to the kernel', () => {
  const script = parse(' 11.5: cpu-clock:u:      55e0452 [unknown] (/bin/server)', ' 11.6: cpu-clock:u: ');
  expect(script).toMatchObject({ counts: new Map([['(no symbol)', 1]]), samples: 2, seesKernel: false });
});

test('any symbol stays one printable frame in the folded stacks', () => {
  const unit = fc.oneof(
    fc.constantFrom(...'; ()[]@1\u001b\u2028\u202e'),
    fc.string({ unit: 'binary-ascii', maxLength: 1 }),
  );
  fc.assert(
    fc.property(fc.string({ unit }), (symbol) => {
      const { counts } = parse(' 11.5: cpu-clock: ', `\t 1f ${symbol} (/bin/server)`);
      expect([...counts.keys()]).toEqual([expect.stringMatching(/^[^;\p{C}]+$/u)]);
      expect(parseFolded(foldedText(counts))).toEqual(counts);
    }),
    { numRuns: propertyRuns(200) },
  );
});
