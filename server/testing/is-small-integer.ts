/**
 * Checks whether V8 stores a number as a small integer (Smi) and not as a whole-valued double. Once an object
 * field has held a double, V8 returns every value of that field as a double, and so is every buffer offset
 * computed from it. A single double on a rare path can therefore slow down the whole server permanently.
 */
import { setFlagsFromString } from 'node:v8';

setFlagsFromString('--allow-natives-syntax');

export const isSmallInteger = new Function(
  'value',
  'const list = [0]; list[0] = value; return %HasSmiElements(list);',
) as (value: number) => boolean;
