import { expect, test } from 'vitest';
import { changeWithin, differentStretch } from './different-stretch.js';
import { Xoshiro128 } from './random/index.js';

const limits = { changeMin: 0.2, effectMin: 0.05, absoluteMin: 0 };
const random = new Xoshiro128([3, 4, 5]);

/** Returns one value per window, with ±10% noise. */
function noisy(length: number, of: (index: number) => number): number[] {
  return Array.from({ length }, (_, index) => of(index) * (0.9 + (0.2 * random.next()) / 2 ** 32));
}

test('finds a slow start in a short run, and how much it shifts the mean', () => {
  for (let trial = 0; trial < 50; trial++) {
    // Freshly started servers were measured at a quarter of their final speed.
    const found = differentStretch(
      noisy(20, (i) => [2000, 4000, 6000, 7000, 7500][i] ?? 9000),
      limits,
    );
    expect(found).toMatchObject({ from: 0 });
    expect(found!.to).toBeGreaterThanOrEqual(0.1);
    expect(found!.to).toBeLessThanOrEqual(0.5);
    expect(found!.relativeChange).toBeLessThan(-0.2);
    expect(found!.relativeEffect).toBeLessThan(-0.05);
  }
});

test('finds the three-second warm-up of fresh servers in a 20-second run', () => {
  const measured = [
    2243, 4380, 7111, 9144, 9705, 9560, 9630, 9780, 9440, 9730, 9760, 10_160, 9930, 9920, 9640,
  ];
  const found = differentStretch([...measured, 10_350, 10_050, 9930, 10_020, 10_200], limits);
  expect(found).toMatchObject({ from: 0, to: 0.15 });
  expect(found!.relativeEffect).toBeCloseTo(-0.08, 2);
});

test('finds a stretch in the middle or at the end of a long run', () => {
  const middle = differentStretch(
    noisy(60, (i) => (i >= 20 && i < 30 ? 500 : 1000)),
    limits,
  );
  expect(Math.abs(middle!.from - 1 / 3)).toBeLessThan(0.13);
  expect(Math.abs(middle!.to - 1 / 2)).toBeLessThan(0.13);
  expect(middle!.relativeChange).toBeLessThan(-0.25);
  expect(
    differentStretch(
      noisy(60, (i) => (i >= 50 ? 2000 : 1000)),
      limits,
    ),
  ).toMatchObject({ to: 1 });
});

test('ignores noise, and stretches that barely shift the mean', () => {
  let alarms = 0;
  for (let trial = 0; trial < 500; trial++)
    if (
      differentStretch(
        noisy(20, () => 1000),
        limits,
      )
    )
      alarms++;
  expect(alarms).toBeLessThanOrEqual(5);
  expect(
    differentStretch(
      noisy(60, (i) => (i < 2 ? 300 : 1000)),
      limits,
    ),
  ).toBeNull();
  expect(differentStretch([], limits)).toBeNull();
  expect(differentStretch(new Array(20).fill(0), limits)).toBeNull();
});

test('compares a stretch of another series with the rest of that series', () => {
  expect(changeWithin([1, 1, 2, 2, 2, 2, 2, 2, 2, 2], { from: 0, to: 0.2 })).toBe(-0.5);
  expect(changeWithin([1], { from: 0, to: 1 })).toBe(0);
});
