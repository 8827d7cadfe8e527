import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { Xoshiro128 } from '../../statistics/random/xoshiro128.js';
import { compiledBytes, compilesCode } from './compiles-code.js';

test.runIf(process.platform === 'linux')('tells Node.js from a native program', async () => {
  const native = spawn('sh', ['-c', 'echo; read line']);
  await once(native.stdout, 'data');
  const found = [compilesCode([process.pid]), compilesCode([native.pid!]), compilesCode([])];
  native.stdin.end();
  await once(native, 'exit');
  expect(found).toEqual([true, false, false]);
});

const paths = [
  ['', true],
  ['/memfd:doublemapper (deleted)', true],
  ['[anon:v8]', true],
  ['/usr/lib/libc.so.6', false],
  ['/srv/my store/memfd:x (deleted)', false],
  ['[vdso]', false],
];

test('adds up the executable memory that has no file', () => {
  for (let seed = 1; seed <= 300; seed++) {
    const random = new Xoshiro128([seed, 1, 1]);
    const pick = <Item>(items: Item[]) => items[random.next() % items.length]!;
    let expected = 0;
    const lines = Array.from({ length: seed % 12 }, () => {
      const [[path, counts], access] = [pick(paths), pick(['rwxp', 'r-xs', 'rw-p', '---p', '--xp'])];
      const [from, size] = [BigInt(random.next()) << 31n, 4096 * (1 + (random.next() % 999))];
      if (counts && access.includes('x')) expected += size;
      return `${from.toString(16)}-${(from + BigInt(size)).toString(16)} ${access} 00000000 00:01 ${seed} ${path && `    ${path}`}`;
    });
    expect(compiledBytes(lines.join('\n')), `seed ${seed}`).toBe(expected);
  }
});
