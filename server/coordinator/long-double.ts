/**
 * Adds decimal numbers exactly as Redis's INCRBYFLOAT does: in x86 80-bit floating point (`long double`, with
 * 64 bits of precision), printed with 17 decimals and no trailing zeroes. JavaScript numbers have 53 bits,
 * and would give 0.30000000000000004 where Redis gives 0.3.
 *
 * A number is represented exactly, as an integer times a power of two. Rounding is to nearest, ties to even.
 */

export type LongDouble =
  | { readonly kind: 'finite'; readonly mantissa: bigint; readonly exponent: number }
  | { readonly kind: 'infinite' };

const precisionBits = 64;
/**
 * The lowest mantissa bit is worth at least 2 to this power. Numbers that need a smaller exponent lose
 * precision and eventually become zero.
 */
const exponentMin = -16_445;
/** Numbers of at least 2 to this power are infinite. */
const magnitudeBitsMax = 16_384;
/** Strings of this length or more are rejected, as in Redis. */
const textLengthMax = 5 * 1024;
/** Decimal exponents beyond this are out of range, however many digits the number has. */
const decimalExponentMax = 12_000;

/** Parses a decimal or hexadecimal number like C's strtold. Returns undefined if Redis would reject it. */
export function readFloat(text: string): LongDouble | undefined {
  if (text.length >= textLengthMax) return undefined;
  if (/^[+-]?inf(inity)?$/i.test(text)) return { kind: 'infinite' };
  const decimal = /^([+-]?)([0-9]*)\.?([0-9]*)(?:e([+-]?[0-9]+))?$/i.exec(text);
  const hexadecimal = /^([+-]?)0x([0-9a-f]*)\.?([0-9a-f]*)(?:p([+-]?[0-9]+))?$/i.exec(text);
  const [, sign, whole = '', fraction = '', power = '0'] = decimal ?? hexadecimal ?? [];
  if (whole + fraction === '') return undefined;
  const digits = BigInt((hexadecimal === null ? '' : '0x') + whole + fraction);
  if (digits === 0n) return { kind: 'finite', mantissa: 0n, exponent: 0 };
  const exponent = Number(power) - (hexadecimal === null ? 1 : 4) * fraction.length;
  if (Math.abs(exponent) > (hexadecimal === null ? 1 : 4) * decimalExponentMax) return undefined;
  const scale = (hexadecimal === null ? 10n : 2n) ** BigInt(Math.abs(exponent));
  const read = exponent < 0 ? rounded(digits, scale, 0) : rounded(digits * scale, 1n, 0);
  // Reject both overflow and underflow to zero.
  if (read.kind === 'infinite' || read.mantissa === 0n) return undefined;
  return sign === '-' ? { ...read, mantissa: -read.mantissa } : read;
}

/** Returns the sum as a string, or undefined if it is infinite. */
export function addFloats(a: LongDouble, b: LongDouble): string | undefined {
  if (a.kind === 'infinite' || b.kind === 'infinite') return undefined;
  const exponent = Math.min(a.exponent, b.exponent);
  const exact = (a.mantissa << BigInt(a.exponent - exponent)) + (b.mantissa << BigInt(b.exponent - exponent));
  const sum = rounded(exact < 0n ? -exact : exact, 1n, exponent);
  if (sum.kind === 'infinite') return undefined;
  const text = decimalText(sum.mantissa, sum.exponent);
  return exact < 0n && text !== '0' ? `-${text}` : text;
}

/**
 * Rounds `numerator / denominator * 2^exponent` to a long double. The numerator and denominator must not be
 * negative.
 */
function rounded(numerator: bigint, denominator: bigint, exponent: number): LongDouble {
  if (numerator === 0n) return { kind: 'finite', mantissa: 0n, exponent: 0 };
  // The quotient's bit length is within one of the difference between the operands' lengths.
  const shift = Math.max(
    bitLength(numerator) - bitLength(denominator) - precisionBits,
    exponentMin - exponent,
  );
  const [over, under] =
    shift < 0 ? [numerator << BigInt(-shift), denominator] : [numerator, denominator << BigInt(shift)];
  const mantissa = nearest(over, under);
  // If there is one bit too many, round again from the exact value to avoid double rounding.
  if (bitLength(mantissa) > precisionBits && shift + exponent >= exponentMin)
    return finite(nearest(over, under * 2n), exponent + shift + 1);
  return finite(mantissa, exponent + shift);
}

function finite(mantissa: bigint, exponent: number): LongDouble {
  return bitLength(mantissa) + exponent > magnitudeBitsMax
    ? { kind: 'infinite' }
    : { kind: 'finite', mantissa, exponent };
}

/** Rounds a quotient to the nearest integer, with ties to even. */
function nearest(over: bigint, under: bigint): bigint {
  const quotient = over / under;
  const twice = (over % under) * 2n;
  return twice > under || (twice === under && (quotient & 1n) === 1n) ? quotient + 1n : quotient;
}

function bitLength(value: bigint): number {
  const hexadecimal = value.toString(16);
  return 4 * (hexadecimal.length - 1) + (32 - Math.clz32(Number.parseInt(hexadecimal[0]!, 16)));
}

const decimals = 17;

/** Formats like printf's `%.17Lf`, without trailing zeroes. */
function decimalText(mantissa: bigint, exponent: number): string {
  const scaled = mantissa * 10n ** BigInt(decimals);
  const integer = exponent < 0 ? nearest(scaled, 1n << BigInt(-exponent)) : scaled << BigInt(exponent);
  const digits = integer.toString().padStart(decimals + 1, '0');
  const fraction = digits.slice(-decimals).replace(/0+$/, '');
  return digits.slice(0, -decimals) + (fraction === '' ? '' : `.${fraction}`);
}
