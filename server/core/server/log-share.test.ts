import { expect, it } from 'vitest';
import { logShareOf } from './log-share.ts';

function shares(spareUnits: number, accounts: readonly number[]): number[] {
  const replicas = accounts.map((accountCount, i) => ({ unit: i + 1, machine: { accountCount } }));
  return replicas.map(
    ({ unit }) => logShareOf(1_001, unit, { units: 4, spareUnits }, replicas).keepBytes,
  );
}

it('keeps most of the log for the units in use, and no more than the limit for all', () => {
  expect(shares(3, [9_000, 0, 0, 0])).toEqual([850, 50, 50, 50]);
  expect(shares(3, [9_000, 9_000, 0, 0])).toEqual([450, 450, 50, 50]);
  expect(shares(3, [0, 0, 0, 0])).toEqual([50, 50, 50, 50]);
  expect(shares(0, [9_000, 0, 0, 0])).toEqual([250, 250, 250, 250]);
});
