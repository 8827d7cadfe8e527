import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runRkv, withFolder } from '../bench/testing/run-rkv.js';

const timer = 'setInterval(() => {}, 1000);';
const head = `import { after, describe, test } from 'node:test'; ${timer}`;

test('rkv test runs all files and exits, even if they leave timers running', async () => {
  await withFolder(async (folder) => {
    await writeFile(
      join(folder, 'a.test.mjs'),
      `${head} await test('a', () => {}); describe('s', () => { test('b', () => {}); });`,
    );
    const slow = `test('c', () => new Promise((_, reject) => setTimeout(reject, 1500, new Error('late'))));`;
    await writeFile(join(folder, 'b.test.mjs'), `${head} ${slow} after(() => console.log('cleaned up'));`);
    const { code, stdout } = await runRkv(['test'], folder);
    expect(stdout).toMatch(/pass 2\n.*fail 1\n/);
    expect(stdout).toContain('cleaned up');
    expect(stdout).toContain('Error: late');
    expect(code).toBe(1);
    expect(await runRkv(['test', 'a.test.mjs'], folder)).toMatchObject({ code: 0, stderr: '' });
  });
});

test('rkv test exits after a file that starts a timer and then fails to load', async () => {
  await withFolder(async (folder) => {
    await writeFile(join(folder, 'a.test.mjs'), `${timer} throw new Error('broken');`);
    expect((await runRkv(['test'], folder)).code).toBe(3);
  });
});
