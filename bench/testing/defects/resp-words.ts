// As much RESP as the defective server and its custom driver need. It shares no code with the drivers under test.
import type { Socket } from 'node:net';

export function bulk(text: string): string {
  return `$${text.length}\r\n${text}\r\n`;
}

export function encodeWords(words: readonly string[]): string {
  return `*${words.length}\r\n${words.map(bulk).join('')}`;
}

/** Calls `onFrame` with the strings of each command or reply. A null reply has none. */
export function readWords(socket: Socket, onFrame: (words: string[]) => void): void {
  let input = '';
  socket.setEncoding('latin1').on('data', (chunk) => {
    input += chunk;
    for (;;) {
      const words: string[] = [];
      const end = readFrame(input, 0, words);
      if (end > input.length) return;
      input = input.slice(end);
      onFrame(words);
    }
  });
}

/** Returns the end of the frame at `from`, which is beyond the input if the frame is incomplete. */
function readFrame(input: string, from: number, words: string[]): number {
  let at = input.indexOf('\r\n', from) + 2;
  if (at < 2) return Number.POSITIVE_INFINITY;
  const head = input.slice(from + 1, at - 2);
  const size = Number(head);
  if (input[from] === '*') for (let left = size; left > 0; left--) at = readFrame(input, at, words);
  else if (input[from] !== '$') words.push(head);
  else if (size >= 0) {
    words.push(input.slice(at, at + size));
    at += size + 2;
  }
  return at;
}
