import { describe, expect, it } from 'vitest';
import type { RkvClient } from '../client/rkv-client.js';
import { consoleWords, helpText, runConsoleLine, splitWords } from './console-command.js';

describe('a console line', () => {
  it('splits on whitespace, except inside quotes', () => {
    const lines: [string, string[]][] = [
      ['', []],
      ['  get   k1 ', ['get', 'k1']],
      ['put k "a b"', ['put', 'k', 'a b']],
      ['put k ""', ['put', 'k', '']],
      ['put k "say \\"hi\\" \\\\"', ['put', 'k', 'say "hi" \\']],
      ['put k "open', ['put', 'k', '"open']],
    ];
    for (const [line, words] of lines) expect(splitWords(line)).toEqual(words);
  });

  it('accepts an rkv admin command with its flag', async () => {
    const administer = async (...words: string[]) => ({ isOk: true, text: words.join(' ') });
    const client = { administer } as unknown as RkvClient;
    expect(await runConsoleLine(client, 'ring --legend')).toEqual({ isOk: true, text: 'ring legend' });
  });

  it('starts with a command that help describes', () => {
    const explained = helpText()
      .split('\n')
      .map((line) => line.split(' ')[0]!);
    expect(explained.sort()).toEqual(consoleWords);
  });
});
