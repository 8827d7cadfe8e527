import { describe, expect, test } from 'vitest';
import { commandOfScript } from './pgbench-script.js';

describe('a script of pgbench', () => {
  test('has its variables drawn once, and its constants written out', () => {
    const script = [
      '\\set n 5 * :scale + 1',
      '\\set id \\',
      '  random(1, 10 * :scale)',
      'SELECT :n, :id;',
      "SELECT ':id', :id::text;",
    ].join('\n');
    expect(commandOfScript(script, { scale: 2 })).toBe(
      "SELECT 11, {id=int:1:20};\nSELECT ':id', {id}::text;",
    );
  });

  test('has no variable in a comment, and no text that begins there', () => {
    expect(commandOfScript("-- don't use :x\nSELECT :n, 'a';", { n: 1 })).toBe(
      "-- don't use :x\nSELECT 1, 'a';",
    );
  });

  test.each([
    ['SELECT :x;', 'the script uses :x, which nothing sets'],
    ['\\sleep 10 ms', 'rkv has no \\sleep'],
    ['\\set x random_gaussian(1, 10, 2.5)', 'rkv cannot compute "\\set x random_gaussian(1, 10, 2.5)"'],
  ])('%j is refused', (script, message) => {
    expect(() => commandOfScript(script, {})).toThrow(message);
  });
});
