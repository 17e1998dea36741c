import { expect, it } from 'vitest';
import { drawMany, layoutOf, Payments, type TransferShape } from './workload.ts';

/** The tens of an id are its unit, whose treasury ends with 0. */
const IDS = [10n, 20n, 30n, 40n].map((first) => [first, first + 1n, first + 2n, first + 3n]);
const CUSTOMER_IDS = IDS.flatMap((ids) => ids.slice(1));

type Drawn = Record<'from' | 'to' | 'amount' | 'reference', bigint>;
const shape: TransferShape<Drawn> = (_, from, to, amount, reference) => ({
  from,
  to,
  amount,
  reference,
});
const crosses = ({ from, to }: Drawn) => from / 10n !== to / 10n;
const drawn = (kind: 'between' | 'toHot', crossings = 0.1) =>
  drawMany(new Payments(IDS, crossings)[kind], shape, 2_000);

it.each([
  [0.1, 200],
  [layoutOf(4, 12, null).crossings, 1_500],
])('draws the same transfers for every system, %s of them between units', (share, crossings) => {
  const transfers = drawn('between', share);
  expect(drawn('between', share)).toEqual(transfers);
  expect(transfers.filter(({ from, to }) => from === to)).toEqual([]);
  expect(Math.abs(transfers.filter(crosses).length - crossings)).toBeLessThan(50);
});

it.each(['between', 'toHot'] as const)('scatters the amounts and references of %s', (kind) => {
  const transfers = drawn(kind);
  expect(new Set(transfers.map(({ amount }) => amount)).size).toBeGreaterThan(1_700);
  expect(new Set(transfers.map(({ reference }) => reference)).size).toBe(transfers.length);
  const highest = new Set(transfers.map(({ reference }) => Number(reference >> 61n)));
  expect(highest).toEqual(new Set([0, 1, 2, 3]));
});

it('lets all others pay into the hot account', () => {
  const transfers = drawn('toHot');
  expect(new Set(transfers.map(({ to }) => to))).toEqual(new Set([11n]));
  expect(new Set(transfers.map(({ from }) => from))).toEqual(new Set(CUSTOMER_IDS.slice(1)));
});

it('pays each deposit from the treasury of the same unit', () => {
  const deposits = drawMany(new Payments(IDS, 1).depositsFrom(2), shape, 10);
  expect(deposits.map(({ to }) => to)).toEqual(CUSTOMER_IDS.slice(2));
  expect(deposits.filter(crosses)).toEqual([]);
});
