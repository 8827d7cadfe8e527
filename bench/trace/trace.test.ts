import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { integerKeyMax, isRecording, parseRecording, RecordingWriter, recordingHead } from './recording.js';
import { isRedisMonitor, parseRedisMonitor } from './redis-monitor.js';
import { keyStart, type Trace, TraceBuilder } from './trace.js';
import { parseTraceCsv, traceCsvLines, traceHeading } from './trace-csv.js';

function entriesOf(trace: Trace) {
  return Array.from({ length: trace.count }, (_, k) => ({
    atUs: trace.offsetUs[k],
    operation: trace.operations[trace.operation[k]!],
    key: Buffer.from(trace.keys.subarray(keyStart(trace, k), trace.keyEnd[k])).toString('latin1'),
    valueBytes: trace.valueBytes[k],
  }));
}

describe('a trace as CSV', () => {
  test('comes back as it was written, whatever the keys', () => {
    const entry = fc.record({
      wait: fc.nat(1_000_000),
      operation: fc.constantFrom('get', 'put', 'delete', 'get, "twice"'),
      key: fc.uint8Array({ minLength: 1, maxLength: 20 }),
      valueBytes: fc.nat(1000),
    });
    fc.assert(
      fc.property(fc.array(entry, { minLength: 1, maxLength: 3000 }), (entries) => {
        const builder = new TraceBuilder();
        let atUs = 0;
        for (const { wait, ...one } of entries) {
          atUs += wait;
          builder.add({ ...one, atUs });
        }
        const trace = builder.build();
        const again = parseTraceCsv(`${traceHeading}\n${traceCsvLines(trace)}`);
        expect(entriesOf(again).map(({ atUs: at, ...rest }) => ({ ...rest, atUs: Math.round(at!) }))).toEqual(
          entriesOf(trace),
        );
      }),
      { numRuns: 30 },
    );
  });

  test('keeps the blanks of a key only within its quotes', () => {
    const trace = parseTraceCsv('offset_ms,operation,key\n0," get"," a ""b"" "\n1, get, a \n');
    expect(entriesOf(trace).map(({ operation, key }) => [operation, key])).toEqual([
      ['get', ' a "b" '],
      ['get', 'a'],
    ]);
  });

  test('has its columns found by their names', () => {
    const trace = parseTraceCsv('key,offset_s,operation\r\na,5,get\r\nhex:00ff,6.5,put\r\n');
    expect(entriesOf(trace)).toEqual([
      { atUs: 0, operation: 'get', key: 'a', valueBytes: 0 },
      { atUs: 1_500_000, operation: 'put', key: '\0\xff', valueBytes: 0 },
    ]);
  });

  test.each([
    ['quotes', 'offset_ms,operation,value_bytes,key\n0,put,9,"a,b"\n1.5,put,9,"say ""x"""\n'],
    [
      'semicolons and decimal commas',
      'offset_ms;operation;value_bytes;key\r\n0;put;9;a,b\r\n1,5;put;9;"say ""x"""\r\n',
    ],
    [
      'Excel’s first line',
      'sep=;\nOffset_ms;Operation;value_bytes;key;\n0;put;9;a,b;\n1.5;put;9;"say ""x""";\n',
    ],
  ])('is read with %s', (_, text) => {
    const put = { operation: 'put', valueBytes: 9 };
    expect(entriesOf(parseTraceCsv(text))).toEqual([
      { ...put, atUs: 0, key: 'a,b' },
      { ...put, atUs: 1500, key: 'say "x"' },
    ]);
  });

  test('keeps keys from being formulas in a spreadsheet', () => {
    const builder = new TraceBuilder();
    for (const key of ['=1+1', '"a"', '007'])
      builder.add({ atUs: 0, operation: 'get', key: Buffer.from(key), valueBytes: 0 });
    const keys = traceCsvLines(builder.build())
      .split('\n')
      .map((line) => line.split(',')[2]);
    expect(keys.slice(0, 3)).toEqual(['hex:3d312b31', 'hex:226122', '"007"']);
  });

  test.each([
    ['', /no operation/],
    ['offset_ms,operation,key\n', /no operation/],
    ['a,b\n', /must name the columns/],
    ['offset_ms,operation,key\nx,get,k\n', /line 2: "x" is not an offset/],
    ['offset_ms,operation,key\n\n1,,k\n', /line 3: the operation is missing/],
    ['offset_ms,operation,key\n5,get,k\n3,get,k\n', /line 3: entry 2 is 2\.000 ms before/],
    ['offset_ms,operation,key,value_bytes\n5,put,k,-1\n', /"-1" is not a value size/],
    ['offset_ms,operation,key\n5,get,hex:0\n', /not a key in hexadecimal/],
    ['offset_ms,operation,key\n1,get,a\n2,get\n', /line 3: 2 cells stand there, and the first line names 3/],
    ['offset_ms,operation,key,value_bytes\n1,get,a\n2,put,a\n', /line 3: 3 cells stand there/],
    ['offset_ms,operation,key\n1,get,a,b\n', /line 2: 4 cells .* write a key with "," in quotes/],
    ['offset_ms,operation,key\n1,get,"a\n', /line 2: a quote does not end/],
  ])('%j is refused with the line', (text, message) => {
    expect(() => parseTraceCsv(text)).toThrow(message);
  });
});

describe('a capture of MONITOR', () => {
  const capture = [
    'OK',
    '1339518083.107412 [0 127.0.0.1:60866] "keys" "*"',
    '1339518087.877697 [0 127.0.0.1:60866] "GET" "a b"',
    '1339518087.877700 [0 unix:/tmp/s] "set" "k\\x00\\"\\n" "value" "EX" "10"',
    '1339518088.000000 [0 127.0.0.1:60866] "mset" "x" "1" "y" "22"',
    '1339518088.500000 [0 lua] "del" "x" "y"',
    '1339518088.500000 [0 127.0.0.1:60866] "setex" "s" "60" "abc"',
    '1339518089.1234',
  ].join('\n');

  test('becomes gets, puts and deletes of single keys; the rest is counted', () => {
    expect(isRedisMonitor(capture)).toBe(true);
    const { trace, skipped } = parseRedisMonitor(capture);
    const found = entriesOf(trace).map(({ atUs, ...rest }) => ({ ...rest, atUs: Math.round(atUs!) }));
    expect(found).toEqual([
      { operation: 'get', key: 'a b', valueBytes: 0, atUs: 0 },
      { operation: 'put', key: 'k\0"\n', valueBytes: 5, atUs: 3 },
      { operation: 'put', key: 'x', valueBytes: 1, atUs: 122_303 },
      { operation: 'put', key: 'y', valueBytes: 2, atUs: 122_303 },
      { operation: 'delete', key: 'x', valueBytes: 0, atUs: 622_303 },
      { operation: 'delete', key: 'y', valueBytes: 0, atUs: 622_303 },
      { operation: 'put', key: 's', valueBytes: 3, atUs: 622_303 },
    ]);
    expect(skipped).toEqual({ keys: 1 });
  });

  test('may have what a terminal shows around it, and clients of every kind', () => {
    const lines = [
      '127.0.0.1:6379> monitor',
      'OK',
      '',
      '1339518083.107412 [0 [::1]:60866] "get" "a"',
      '1339518083.107413 [12 [fe80::1%eth0]:1] "get" "b] \\"c"',
      ' ',
      '^C',
      'Error: Server closed the connection',
      '',
    ];
    for (const end of ['\n', '\r\n', '\r']) {
      const text = lines.join(end);
      expect(isRedisMonitor(text)).toBe(true);
      expect(entriesOf(parseRedisMonitor(text).trace).map(({ key }) => key)).toEqual(['a', 'b] "c']);
    }
    expect(isRedisMonitor('offset_ms,operation,key\n')).toBe(false);
  });

  test('keeps its order when the clock of the server is set back', () => {
    const { trace } = parseRedisMonitor('9.5 [0 a] "get" "k"\n8.5 [0 a] "get" "l"\n9.75 [0 a] "get" "m"\n');
    expect(entriesOf(trace).map(({ key, atUs }) => [key, atUs])).toEqual([
      ['k', 0],
      ['l', 0],
      ['m', 250_000],
    ]);
  });

  test('is refused where a line is something else', () => {
    expect(() => parseRedisMonitor('1.5 [0 a] "get" "k"\nwhat\n2.5 [0 a] "get" "k"\n')).toThrow(
      /line 2 is not/,
    );
  });
});

describe('a recorded run', () => {
  const operations = [{ name: 'put' }, { name: 'read', operation: 'get' }];

  /** A chunk per thread, each in the order in which its operations ended. */
  function recorded(
    threads: readonly (readonly { atUs: number; operation: number; key: number | Buffer; size: number }[])[],
  ) {
    const chunks = threads.map((entries) => {
      const writer = new RecordingWriter(operations.length);
      for (const { atUs, operation, key, size } of entries) {
        if (typeof key === 'number') writer.addInteger(atUs, operation, size, key);
        else writer.addBytes(atUs, operation, size, key);
      }
      return writer.take()?.bytes ?? Buffer.alloc(0);
    });
    return Buffer.concat([Buffer.from(recordingHead(operations)), ...chunks]);
  }

  test('comes back as it was, in the order of time, whatever the keys and threads', () => {
    const key = fc.oneof(
      fc.nat(1000),
      fc.integer({ min: 0, max: integerKeyMax }),
      fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes)),
    );
    const entry = fc.record({
      atUs: fc.oneof(fc.nat(5000), fc.integer({ min: 0, max: 2 ** 45 })),
      operation: fc.constantFrom(0, 1),
      key,
      size: fc.oneof(fc.constant(100), fc.nat(100_000)),
    });
    fc.assert(
      fc.property(fc.array(fc.array(entry, { maxLength: 50 }), { minLength: 1, maxLength: 3 }), (threads) => {
        fc.pre(threads.flat().length > 0);
        const bytes = recorded(threads);
        expect(isRecording(bytes)).toBe(true);
        const read = parseRecording(bytes);
        expect(read.operations).toEqual(operations);
        const expected = threads
          .flat()
          .map(({ atUs, operation, key: one, size }) => ({
            atUs,
            operation: operations[operation]!.name,
            key: typeof one === 'number' ? String(one) : one.toString('latin1'),
            valueBytes: size,
          }))
          .toSorted((a, b) => a.atUs - b.atUs);
        expect(entriesOf(read.trace)).toEqual(expected);
      }),
      { numRuns: 100 },
    );
  });

  const usual = Array.from({ length: 1000 }, (_, i) => ({
    atUs: i * 20 - (i % 7) * 50 + 300,
    operation: i % 2,
    key: 1 + ((i * 7919) % 100_000),
    size: i % 2 === 0 ? 100 : 0,
  }));

  test('takes about six bytes an operation', () => {
    expect(recorded([usual]).length / usual.length).toBeLessThan(6.5);
  });

  test('lacks no more than the last chunk when it was cut off; anything else is damage', () => {
    const [first, second] = [usual.slice(0, 500), usual.slice(500)];
    const bytes = recorded([first, second]);
    expect(parseRecording(bytes).trace.count).toBe(1000);
    expect(parseRecording(bytes.subarray(0, -1)).trace.count).toBe(500);
    const damaged = Buffer.from(bytes);
    damaged.fill(255, damaged.length - 200, damaged.length - 100);
    expect(() => parseRecording(damaged)).toThrow(/damaged/);
    expect(() => parseRecording(Buffer.from('rkv trace 1 {}\n'))).toThrow(/not a list of operations/);
    expect(() => parseRecording(recorded([[]]))).toThrow(/no operation/);
  });
});
