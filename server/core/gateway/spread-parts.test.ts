import { expect, it } from 'vitest';
import { BALANCES_WORDS } from '../../../ledger/layout.ts';
import { fourOf } from '../reads/testing/query.ts';
import { addBalances } from './spread-parts.ts';

it("the sum of a spread account's parts saturates at the largest balance", () => {
  const sums = new Uint32Array(2 + BALANCES_WORDS);
  const part = new Uint32Array(BALANCES_WORDS);
  part.fill(0xffff_ffff, 4, 8);
  part[8] = 0xffff_ffff;
  for (let i = 0; i < 2; i += 1) addBalances(sums, 2, part, 0);
  expect(fourOf(sums, 2)).toEqual([0n, 2n ** 128n - 1n, 2n ** 33n - 2n, 0n]);
});
