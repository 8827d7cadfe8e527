// The defects that defective-server.ts can have, and the delays that it adds.

export const defects = [
  'no defect',
  'drops writes',
  'forgets some keys',
  'forgets all keys',
  'returns empty values',
  'returns cut values',
  "returns other keys' values",
  'is slow in a rare operation',
  'stalls periodically',
  'leaks memory',
  'crashes',
  'loses messages',
  'repeats messages',
  'cuts messages',
  'delays messages',
] as const;
export type Defect = (typeof defects)[number];

/** Every reply and every message takes at least one of these times. */
export const delaysMs = { usual: 10, slow: 100 };

/** Returns the share of an operation's replies or messages that a defect makes slow. */
export function slowShare(defect: Defect, operation: string): number {
  if (operation === 'deliver') return defect === 'delays messages' ? 1 : 0;
  if (defect === 'is slow in a rare operation') return operation === 'put' ? 1 : 0;
  return defect === 'stalls periodically' ? 0.1 : 0;
}
