import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { parseCommand } from './command-template.js';

describe('a command', () => {
  test('has words, and slots where something is drawn', () => {
    expect(parseCommand('HSET user:{key} seen {value}')).toEqual({
      commands: [[['HSET'], ['user:', 0], ['seen'], [1]]],
      fields: [],
    });
    expect(parseCommand('ZADD board:{int:1:3} {now} {worker}:{uniform_int:50}')).toEqual({
      commands: [[['ZADD'], ['board:', 2], [3], [4, ':', 5]]],
      fields: [
        { kind: 'keys', spec: ['uniform_int', 3], from: 0 },
        { kind: 'now' },
        { kind: 'worker' },
        { kind: 'keys', spec: ['uniform_int', 50], from: 0 },
      ],
    });
  });

  test.each([
    ['SELECT {key}; /* INSERT */ (TABLE t)', true],
    ['WITH a AS (SELECT 1) SELECT * FROM a', true],
    ['WITH a AS (DELETE FROM t RETURNING *) SELECT * FROM a', undefined],
    ['UPDATE t SET a = 1 RETURNING a', undefined],
    ['SELECT 1; DROP TABLE t', undefined],
  ])('knows whether %j only reads', (text, isQuery) => {
    expect(parseCommand(text, 'sql').isQuery).toBe(isQuery);
  });

  test('uses what was drawn under a name again', () => {
    expect(parseCommand('ZADD board {id=int:1:9} m{id} {int:1:9}')).toEqual({
      commands: [[['ZADD'], ['board'], [2], ['m', 2], [3]]],
      fields: [
        { name: 'id', kind: 'keys', spec: ['uniform_int', 9], from: 0 },
        { kind: 'keys', spec: ['uniform_int', 9], from: 0 },
      ],
    });
    const both = parseCommand('UPDATE a SET n = 1 WHERE id = {id=int:1:9}; SELECT {id}', 'sql');
    expect(both.commands.flat(2).filter((part) => typeof part === 'number')).toEqual([2, 2]);
    expect(() => parseCommand(`SELECT {id=int:1:9}, '{id}'`, 'sql')).toThrow(
      /\{id\} stands inside of quotes/,
    );
  });

  test('may be a list of words, or several commands that are sent together', () => {
    expect(parseCommand(['SET', '{key}', 'two words']).commands).toEqual([[['SET'], [0], ['two words']]]);
    const both = [
      [['INCR'], ['n:', 0]],
      [['GET'], ['n:', 0]],
    ];
    expect(parseCommand('INCR n:{key} ; GET n:{key}').commands).toEqual(both);
    expect(
      parseCommand([
        ['INCR', 'n:{key}'],
        ['GET', 'n:{key}'],
      ]).commands,
    ).toEqual(both);
  });

  test('is one text for a store that reads it itself', () => {
    const text = `SELECT 'a  b' FROM users WHERE id = {key}; -- "`;
    expect(parseCommand(text, 'text').commands).toEqual([
      [[`SELECT 'a  b' FROM users WHERE id = `, 0, `; -- "`]],
    ]);
    expect(parseCommand(['BEGIN', 'DELETE FROM t WHERE id = {key}'], 'text').commands).toEqual([
      [['BEGIN']],
      [['DELETE FROM t WHERE id = ', 0]],
    ]);
  });

  test('is statements for a database, with parameters only where they can stand', () => {
    const statements = (text: string | string[]) => parseCommand(text, 'sql').commands.flat();
    const cast = `SELECT '{"a":1}'::jsonb, 'it''s; {admin}', $$;$$, "odd:name"[1:2] FROM t WHERE id = {key}::int`;
    expect(statements(cast)).toEqual([[cast.slice(0, cast.indexOf('{key}')), 0, '::int']]);
    expect(statements('BEGIN; UPDATE t SET v = :value WHERE k = :key; -- {key}; \n COMMIT;')).toEqual([
      ['BEGIN'],
      [' UPDATE t SET v = ', 1, ' WHERE k = ', 0],
      [' -- {key}; \n COMMIT'],
    ]);
    expect(statements(['BEGIN', 'DELETE FROM t WHERE k = {key}', 'COMMIT'])).toHaveLength(3);
    const procedure = 'CREATE PROCEDURE p() BEGIN SELECT 1; SELECT 2; END';
    expect(statements([procedure])).toEqual([[procedure]]);
    expect(() => statements(['SELECT 1', ' '])).toThrow(/is empty/);
    expect(parseCommand('SELECT {int:5:9}', 'sql').fields).toEqual([
      { kind: 'keys', spec: ['uniform_int', 5], from: 4 },
    ]);
  });

  test.each([
    [
      `SELECT * FROM t WHERE k = 'user:{key}'`,
      /^\{key\} stands inside of quotes.* write WHERE name = \{key\}/,
    ],
    ['SELECT "{int:1:9}"', /^\{int:1:9\} stands inside of quotes/],
    [
      'SELECT * FROM t WHERE aid = :aid',
      /^:aid is a pgbench variable; write \{aid=int:1:100000\} .*, and \{aid\} after that/,
    ],
    ['SELECT * FROM t WHERE aid = $1', /^\$1 has no value here/],
    [`SELECT 'it\\'s {key}'`, /not closed; to put a quote inside a string, double it: 'it''s'/],
    [' ; -- nothing', /^the command is empty; write for example SELECT/],
    ['SELECT {ky}', /did you mean \{key\}/],
  ])('refuses %j as a statement, and says what to write', (text, message) => {
    expect(() => parseCommand(text, 'sql')).toThrow(message);
  });

  test('lets nothing in quotes become a part of the code around it', () => {
    const quoted = fc.oneof(
      fc.string().map((text) => `'${text.replaceAll("'", "''")}'`),
      fc.string().map((text) => `E'${text.replace(/['\\]/g, '\\$&')}'`),
      fc.string().map((text) => `"${text.replaceAll('"', '""')}"`),
      fc.string().map((text) => `$x$${text.replaceAll('$', '')}$x$`),
    );
    fc.assert(
      fc.property(
        quoted.filter((text) => !/[{}]/.test(text)),
        (text) => {
          expect(parseCommand(`SELECT ${text}, {key}; COMMIT`, 'sql').commands).toEqual([
            [[`SELECT ${text}, `, 0]],
            [[' COMMIT']],
          ]);
        },
      ),
    );
  });

  test('reads any statement or says what is wrong with it, in little time', () => {
    fc.assert(
      fc.property(fc.string({ unit: fc.constantFrom(...`ae {}"'\\$;:-/*\n`), maxLength: 200 }), (text) => {
        try {
          const { commands } = parseCommand(text, 'sql');
          expect(commands.every((words) => words.length === 1)).toBe(true);
        } catch (error) {
          expect((error as Error).constructor).toBe(Error);
        }
      }),
    );
    expect(() => parseCommand(`SELECT '${"''a".repeat(100_000)}`, 'sql')).toThrow(/not closed/);
  });

  test('keeps quotes, braces and JSON as they are meant', () => {
    const [words] = parseCommand(`SET "a b\\n" '{"id":{int:1:9},"x":{}}' {{key}`).commands;
    expect(words).toEqual([['SET'], ['a b\n'], ['{"id":', 2, ',"x":{}}'], ['{key}']]);
  });

  test('knows what other tools write', () => {
    expect(parseCommand('SET key:__rand_int__ __data__').commands).toEqual([[['SET'], ['key:', 0], [1]]]);
  });

  test.each([
    ['GET {ky}', '{ky} is no placeholder; did you mean {key}?'],
    ['GET {a1}', '{a1} is no placeholder. There are {key}, {value}'],
    ['GET "a', 'a quote is not closed'],
    ['   ', 'the command is empty'],
    ['GET a ; ', 'the command is empty'],
    ['GET {int:9:1}', 'has its greater number first; write {int:1:9}'],
    ['GET {key=int:1:9}', '{key=int:1:9} gives a name that has a meaning already'],
    ['SET {a=int:1:9} {a=int:1:9}', 'choose another one'],
  ])('refuses %j in one sentence', (text, message) => {
    expect(() => parseCommand(text)).toThrow(message);
  });

  test('reads any text or says what is wrong with it', () => {
    fc.assert(
      fc.property(fc.string({ unit: fc.constantFrom(...`ab {}"'\\;:_1\n`) }), (text) => {
        try {
          const { commands } = parseCommand(text);
          expect(commands.every((words) => words.length > 0)).toBe(true);
        } catch (error) {
          expect((error as Error).constructor).toBe(Error);
        }
      }),
    );
  });

  test('keeps any words that have no braces', () => {
    // fast-check's own unit for this takes seconds to be made.
    const character = fc
      .integer({ min: 0, max: 0x10ffff })
      .filter((code) => code < 0xd800 || code > 0xdfff)
      .map((code) => String.fromCodePoint(code));
    const word = fc.string({ minLength: 1, unit: character }).filter((text) => !/[{}]|__/.test(text));
    fc.assert(
      fc.property(fc.array(word, { minLength: 1 }), (words) => {
        expect(parseCommand([words]).commands).toEqual([words.map((one) => [one])]);
      }),
    );
  });
});
