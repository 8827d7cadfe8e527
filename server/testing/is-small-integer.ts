/**
 * Checks whether V8 stores a number as a small integer (Smi) and not as a whole-valued double. Once a field
 * has held a double, every value read from it is one, and those spread to all buffer offsets. A single double
 * on a rare path can therefore slow down the whole server permanently.
 */
import { setFlagsFromString } from 'node:v8';

setFlagsFromString('--allow-natives-syntax');

export const isSmallInteger = new Function(
  'value',
  'const list = [0]; list[0] = value; return %HasSmiElements(list);',
) as (value: number) => boolean;
