import { expect, it } from 'vitest';
import { drawMany, Payments } from './workload.ts';

/** The tens of an id are its unit. */
const IDS = [10n, 20n, 30n].map((first) => [first, first + 1n, first + 2n]);

const drawn = (kind: 'between' | 'toHot') =>
  drawMany(new Payments(IDS, 0.1)[kind], (_, from, to, amount) => ({ from, to, amount }), 2_000);

it('draws the same transfers for every system, a tenth of them between units', () => {
  const transfers = drawn('between');
  expect(drawn('between')).toEqual(transfers);
  expect(transfers.filter(({ from, to }) => from === to)).toEqual([]);
  const crossing = transfers.filter(({ from, to }) => from / 10n !== to / 10n);
  expect(Math.abs(crossing.length - 200)).toBeLessThan(40);
});

it('lets all others pay into the hot account', () => {
  const transfers = drawn('toHot');
  expect(new Set(transfers.map(({ to }) => to))).toEqual(new Set([10n]));
  expect(new Set(transfers.map(({ from }) => from))).toEqual(new Set(IDS.flat().slice(1)));
});
