// Tests driver modules whose store lives in the load thread.
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { callRkv } from '../testing/call-rkv.js';
import { readRunFiles } from '../testing/run-files.js';
import { withFolder } from '../testing/run-rkv.js';

function runMap({ top = '', open = '', put = 'true', close = '' }, ...flags: string[]) {
  return withFolder(async (folder) => {
    const driver = `import { writeFileSync } from 'node:fs';
      const map = new Map(), held = new Set(); ${top}
      export default { name: 'map', operations: ['get', 'put'], open(id) { ${open}; return {
        run(name, drawKey, drawValue) {
          const key = String(drawKey());
          if (name === 'get') return map.has(key) ? { kind: 'ok', value: map.get(key) } : { kind: 'missing' };
          if (${put}) map.set(key, Buffer.from(drawValue()));
          return { kind: 'ok' };
        },
        close() { ${close}; writeFileSync('closed', ''); },
      }; } };`;
    await writeFile(join(folder, 'map.mjs'), driver);
    const load = [
      '--driver',
      './map.mjs',
      '--key-generator',
      'uniform_int:100',
      '--preload',
      '--operations',
      'get,put',
    ];
    const { code, stderr } = await callRkv(
      ['bench', 'run', ...load, ...flags, '--no-charts', '--results', 'out'],
      folder,
    );
    expect(existsSync(join(folder, 'closed')), stderr).toBe(true);
    return { code, ...(await readRunFiles(join(folder, 'out'))).results };
  });
}

const verified = ['--verify', '--max-operations', '2000'];

test('one instance lasts from the preload to the final reads, even if closing clears it', async () => {
  const { code, total } = await runMap({ close: 'map.clear()' }, ...verified);
  expect([code, total.missing]).toEqual([0, 0]);
});

test('a store that drops writes fails', async () => {
  expect((await runMap({ put: "key !== '7'" }, ...verified)).code).toBe(4);
});

test('a store with a lock is opened again, and its busy thread is not a flaw', async () => {
  const open = "if (held.has(id)) throw new Error('locked'); held.add(id)";
  const { total, verdict, generator, inProcess } = await runMap(
    { open, close: 'held.delete(id)' },
    '--duration',
    '1s',
  );
  expect([total.missing, generator.rehearsals]).toEqual([0, ['own-cost']]);
  expect(inProcess).toBeDefined();
  expect(verdict.flaws!.map(({ code }) => code)).not.toContain('generator-saturated');
});

test.each([
  ['only yields', 'await new Promise(setImmediate)', false],
  ['waits for a timer', 'await new Promise((done) => setTimeout(done, 5))', true],
  ['waits for the thread pool', "await crypto.subtle.digest('SHA-256', Buffer.alloc(8))", true],
])('a busy thread hides work only if it happens elsewhere: a store that %s', async (_, wait, isHidden) => {
  const { verdict } = await withFolder(async (folder) => {
    const driver = `export default { name: 'busy', operations: ['get'], open: () => ({ async run() {
      for (const end = performance.now() + 1; performance.now() < end; );
      ${wait};
      return { kind: 'ok' };
    } }) };`;
    await writeFile(join(folder, 'busy.mjs'), driver);
    const load = ['--driver', './busy.mjs', '--operations', 'get', '--workers', '100', '--duration', '900ms'];
    await callRkv(['bench', 'run', ...load, '--no-charts', '--results', 'out'], folder);
    return (await readRunFiles(join(folder, 'out'))).results;
  });
  expect(verdict.flaws!.some(({ code }) => code === 'generator-saturated')).toBe(isHidden);
});

test('a driver that knows the address of a server is not in-process', async () => {
  const top = `const net = await import('node:net'), server = net.createServer();
    await new Promise((done) => server.listen(0, '127.0.0.1', () => net.connect(server.address().port, '127.0.0.1', done)));`;
  expect((await runMap({ top }, '--max-operations', '100')).inProcess).toBeUndefined();
});
