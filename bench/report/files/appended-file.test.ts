import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { AppendedFile } from './appended-file.js';

test('silently drops a row that arrives after the run has ended', () => {
  const folder = mkdtempSync(join(tmpdir(), 'rkv-appended-'));
  try {
    const path = join(folder, 'rows.csv');
    const file = new AppendedFile(path);
    file.append('a\n');
    file.close();
    file.append('b\n');
    expect(readFileSync(path, 'utf8')).toBe('a\n');
    expect([file.bytes, file.problem]).toEqual([2, undefined]);
  } finally {
    rmSync(folder, { recursive: true });
  }
});
