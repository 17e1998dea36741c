import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { differencesOf } from './differences.ts';

type Pairs = readonly (readonly [day: number, amount: number])[];

/** Transfers get the ids 1, 2, 3 and so on, and each is a page of its own. */
function differences(balances: Pairs, transfers: Pairs, tolerance = 0n) {
  const olds = balances.map(([day, balance]) => ({
    ...{ account: 1n, file: 0, line: 0 },
    ...{ day, balance: BigInt(balance) },
  }));
  const movements = transfers.map(([day, change], i) => ({
    ...{ id: BigInt(i + 1), otherAccountId: 2n, timestamp: BigInt(i) },
    ...{ day, change: BigInt(change) },
  }));
  async function* pages() {
    for (const movement of movements) yield [movement];
  }
  return differencesOf(olds, { opening: 100n, pages }, tolerance);
}

// biome-ignore format: a row is easier to read than a column
const TRANSFERS: Pairs = [[1, 5], [2, 10], [3, -7], [3, 20], [3, 1], [9, 1_000]];

test.each([
  ['one that the old core lacks', 109, { reason: 'same_amount', transfer: { id: 4n }, alike: 1 }],
  ['one the wrong way round', 143, { reason: 'opposite_side', transfer: { id: 3n } }],
  ['the last two, after a cut-off', 108, { reason: 'from_here_on', transfer: { id: 4n } }],
  ['none, where no amount fits', 133, null],
])('the suspect is %s', async (_, balance, suspect) => {
  // biome-ignore format: a row is easier to read than a column
  expect(await differences([[1, 105], [3, balance]], TRANSFERS)).toMatchObject([
    { agreedOn: 1, ledgerBalance: 129n, transfers: 4, firstTransfer: { id: 2n }, suspect },
  ]);
});

test('a difference that disappears again does not hide a later one', async () => {
  // biome-ignore format: a row is easier to read than a column
  expect(await differences([[2, 105], [3, 129], [4, 130], [5, 132]], TRANSFERS)).toMatchObject([
    { agreedOn: null, agreesAgainOn: 3, transfers: 1, suspect: { transfer: { id: 2n } } },
    { agreedOn: 3, agreesAgainOn: null, lastDifference: -3n, firstTransfer: null, suspect: null },
  ]);
});

test('balances within the tolerance agree, and their gap is not blamed on a transfer', async () => {
  // biome-ignore format: a row is easier to read than a column
  expect(await differences([[1, 103], [2, 101]], TRANSFERS, 2n)).toMatchObject([
    { agreedOn: 1, suspect: { transfer: { id: 2n } } },
  ]);
});

test('a transfer that the old core lacks is found, in whatever order days were booked', async () => {
  const transfer = fc.tuple(fc.nat(9), fc.integer({ min: -50, max: 50 }).filter(Boolean));
  const days = fc
    .uniqueArray(fc.integer({ min: 1, max: 8 }))
    .map((some) => [0, ...some.sort((a, b) => a - b), 9]);
  await fc.assert(
    fc.property(fc.array(transfer, { minLength: 1 }), days, fc.nat(), async (all, on, n) => {
      const balancesOf = (some: Pairs): Pairs =>
        on.map((day) => [
          day,
          some.reduce((sum, [of, change]) => sum + (of <= day ? change : 0), 100),
        ]);
      expect(await differences(balancesOf(all), all)).toEqual([]);
      const [day, change] = all[n % all.length]!;
      expect(await differences(balancesOf(all.toSpliced(n % all.length, 1)), all)).toMatchObject([
        {
          agreedOn: on.findLast((one) => one < day) ?? null,
          old: { day: on.find((one) => one >= day) },
          suspect: { reason: 'same_amount', transfer: { change: BigInt(change) } },
        },
      ]);
    }),
  );
});
