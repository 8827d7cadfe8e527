import { expect, it } from 'vitest';
import { type LogOptions, logLibraryOutput, logLines } from './log.js';

function written(options: LogOptions): string[] {
  const lines: string[] = [];
  const log = logLines('node1@host', { ...options, write: (line) => lines.push(line) });
  log({ level: 'info', event: 'link-up', member: 'node2@host' });
  log({ level: 'warn', event: 'client-not-reading', client: 7, why: 'reads "nothing"\nat all' });
  return lines.map((line) => line.replace(/\d{4}-\d\d-\d\dT[\d:.]{12}Z/, 'TIME'));
}

it('turns console output into single log lines until it is restored', () => {
  const lines: string[] = [];
  const before = console.error;
  const restore = logLibraryOutput(logLines('node1@host', { write: (line) => lines.push(line) }));
  try {
    console.error(new Error('first\nsecond'));
    console.warn('%d pages', 3);
  } finally {
    restore();
  }
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([
    { event: 'library-output', text: expect.stringContaining('first\nsecond') },
    { event: 'library-output', text: '3 pages' },
  ]);
  expect(console.error).toBe(before);
});

it('a log event is a line of JSON', () => {
  expect(written({})).toEqual([
    '{"time":"TIME","node":"node1@host","level":"info","event":"link-up","member":"node2@host"}\n',
    '{"time":"TIME","node":"node1@host","level":"warn","event":"client-not-reading","client":7,"why":"reads \\"nothing\\"\\nat all"}\n',
  ]);
});

it('or a single line of text, whatever it contains', () => {
  expect(written({ format: 'text' })).toEqual([
    'TIME INFO  node1@host link-up member=node2@host\n',
    'TIME WARN  node1@host client-not-reading client=7 why="reads \\"nothing\\"\\nat all"\n',
  ]);
});

it('and is omitted below the configured level', () => {
  expect(written({ level: 'warn' })).toHaveLength(1);
  expect(written({ level: 'error' })).toEqual([]);
  expect(written({ level: 'debug' })).toHaveLength(2);
});
