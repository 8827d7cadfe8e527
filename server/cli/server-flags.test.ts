import { describe, expect, it, test } from 'vitest';
import { shutdownDelayMsOf, transferLimitsOf } from './server-flags.js';

describe('--transfer-rate', () => {
  it('is in megabytes per second, with 0 for no limit', () => {
    expect(limitsOf({ transferRate: 20 })).toEqual({ bytesPerSecond: 20_000_000 });
    expect(limitsOf({ transferRate: 0.5 })).toEqual({ bytesPerSecond: 500_000 });
    expect(limitsOf({ transferRate: 0 })).toEqual({ bytesPerSecond: 0 });
    expect(limitsOf({ transferRate: undefined })).toEqual({});
  });

  it('rejects other values and says what is expected', () => {
    for (const transferRate of [Number.NaN, -1, 1e9])
      expect(() => limitsOf({ transferRate })).toThrow(
        'expected megabytes per second from 0 to 100000, for example 20',
      );
  });
});

describe('--transfer-limit', () => {
  it('is the maximum in each direction', () => {
    expect(limitsOf({ transferLimit: 5 })).toEqual({ outgoingMax: 5, incomingMax: 5 });
    expect(limitsOf({ transferLimit: 0, transferRate: 1 })).toMatchObject({
      outgoingMax: 0,
      bytesPerSecond: 1e6,
    });
  });

  it('rejects other values and says what is expected', () => {
    for (const transferLimit of [Number.NaN, -1, 1.5, 1025])
      expect(() => limitsOf({ transferLimit })).toThrow(
        'expected a whole number of transfers from 0 to 1024',
      );
  });
});

test('--shutdown-delay takes seconds and rejects other values', () => {
  expect(shutdownDelayMsOf({ shutdownDelay: 1.5 })).toBe(1500);
  expect(shutdownDelayMsOf({ shutdownDelay: undefined })).toBeUndefined();
  for (const shutdownDelay of [Number.NaN, -1, 3601])
    expect(() => shutdownDelayMsOf({ shutdownDelay })).toThrow('expected a number of seconds from 0 to 3600');
});

function limitsOf(given: Partial<Parameters<typeof transferLimitsOf>[0]>) {
  return transferLimitsOf({ transferRate: undefined, transferLimit: undefined, ...given });
}
