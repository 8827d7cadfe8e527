// Tests thresholds as CI uses them: the exit code, the report and the JUnit file.
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { callRkv } from '../testing/call-rkv.js';
import { withFolder } from '../testing/run-rkv.js';

const run = ['bench', 'run', '--driver', 'null', '--duration', '500ms', '--no-charts', '--quiet'];

test('a failed threshold gives exit code 4 and appears in every output', async () => {
  await withFolder(async (folder) => {
    const junit = join(folder, 'rkv.xml');
    const thresholds = ['--threshold', 'put.max < soon', '--threshold', 'rate > 9000000000'];
    const wrong = await callRkv([...run, '--results', folder, ...thresholds, '--junit', junit]);
    expect(wrong.code).toBe(3);
    expect(wrong.stderr).toContain('cannot read the threshold "put.max < soon"');

    const nowhere = await callRkv([...run, '--results', folder, '--junit', folder]);
    expect([nowhere.code, nowhere.stdout]).toEqual([3, '']);
    expect(nowhere.stderr).toContain('cannot be written');
    expect(await readdir(folder)).toEqual([]);

    const kept = ['--threshold', 'put.max < 3600s'];
    const both = [...kept, '--threshold', 'rate > 9000000000'];
    const failed = await callRkv([...run, '--results', folder, ...both, '--junit', junit]);
    expect(failed.code).toBe(4);
    expect(failed.stdout).toContain('failed  rate > 9000000000');
    expect(failed.stdout).toContain('passed  put.max < 3600s');
    expect(await readFile(junit, 'utf8')).toContain('<testcase classname="rkv" name="rate &gt; 9000000000">');

    const passed = await callRkv([...run, '--results', folder, ...kept, '--json']);
    expect(passed.code).toBe(0);
    const [outcome] = JSON.parse(passed.stdout).thresholds;
    expect(outcome).toMatchObject({ threshold: 'put.max < 3600s', passed: true });
  });
});
