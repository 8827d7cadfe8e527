// Run it with: rkv test vnode.test.ts
import assert from 'node:assert/strict';
import test from 'node:test';
import commands from './vnode.js';

test('COUNTER.ADD adds to the value of its key', () => {
  const add = commands['COUNTER.ADD']!;
  assert.deepEqual(add.run(undefined, [Buffer.from('5')]), { value: 5, reply: 5 });
  assert.deepEqual(add.run(Buffer.from('5'), [Buffer.from('2')]), { value: 7, reply: 7 });
  assert.throws(() => add.run(Buffer.from('5'), [Buffer.from('two')]), /must be integers/);
});
