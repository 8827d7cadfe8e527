import { expect, test } from 'vitest';
import { conclude } from '../../../results/checks.js';
import { junitXml, writeJunit } from './junit-file.js';

const results = {
  name: 'rkv redis',
  id: 'abc',
  startedAt: '2026-01-01T00:00:00.000Z',
  seconds: 5.0012,
  conclusion: conclude([
    { kind: 'run', name: 'run completes', outcome: 'passed', reason: '', required: true },
    {
      kind: 'verdict',
      name: 'verdict is VALID',
      outcome: 'inconclusive',
      reason: 'lost "node1" &\u001b\n more',
      required: false,
    },
    { kind: 'threshold', name: 'p99 < 5ms', outcome: 'passed', reason: '1 ms', required: true },
    { kind: 'threshold', name: 'rate > 10', outcome: 'failed', reason: '3 ops/s', required: true },
    { kind: 'guarantee', name: 'integrity', outcome: 'inconclusive', reason: 'no read', required: true },
  ]),
};

test('writes a test case per check, and escapes XML', () => {
  expect(junitXml(results)).toBe(`<?xml version="1.0" encoding="UTF-8"?>
<testsuites tests="4" failures="2" skipped="1" time="5.001">
  <testsuite name="rkv redis" timestamp="2026-01-01T00:00:00.000Z" id="abc" tests="4" failures="2" skipped="1" time="5.001">
    <testcase classname="rkv" name="verdict is VALID">
      <skipped message="lost &quot;node1&quot; &amp; more"/>
    </testcase>
    <testcase classname="rkv" name="p99 &lt; 5ms"/>
    <testcase classname="rkv" name="rate &gt; 10">
      <failure message="3 ops/s" type="failed"/>
    </testcase>
    <testcase classname="rkv" name="integrity">
      <failure message="no read" type="inconclusive"/>
    </testcase>
  </testsuite>
</testsuites>
`);
});

test('gives a clear error if the file cannot be written', async () => {
  await expect(writeJunit('/nowhere/at/all.xml', results)).rejects.toThrow(
    /^--junit "\/nowhere\/at\/all\.xml" cannot be written/,
  );
});
