import { expect, it } from 'vitest';
import { checkedLayout } from '../basics/bits.ts';
import { parseDay } from '../basics/dates.ts';
import { CONTRACT_LAYOUT, contractIn, type LoanContract, userDataOfContract } from './contract.ts';

const LINE: LoanContract = { product: 7, margin: 12_500, firstDay: 20_000, dueDate: 15 };
const LOAN: LoanContract = {
  ...{ ...LINE, margin: -1, dueDate: 0, number: 999, hasSpareCurrent: true, isImported: true },
  instalments: {
    ...{ count: 600, start: 20_001, every: 3, step: 'months', dayCount: '30E/360-ISDA' },
    ...{ isFixed: true, firstDue: parseDay('day', '2025-02-28'), dayOfMonth: 31 },
  },
};

it('has space for exactly 1 more bit in the layout of a contract', () => {
  expect(() => checkedLayout(128, { ...CONTRACT_LAYOUT, added: 1 })).not.toThrow();
  expect(() => checkedLayout(128, { ...CONTRACT_LAYOUT, added: 2 })).toThrow('fit into 128 bits');
});

it.each([0, 54])('refuses a field of %i bits', (bits) => {
  expect(() => checkedLayout(128, { field: bits })).toThrow('1 to 53 bits');
});

it.each([
  ['a credit line', LINE, 0x10f00004e20n],
  ['an instalment loan', LOAN, 0x7013acee00301388658fcf0000004e20n],
])('stores %s in the bits that earlier releases use', (_, contract, userData128) => {
  const userData = userDataOfContract(contract, true);
  expect(userData.userData128).toBe(userData128);
  expect(contractIn(userData)).toEqual({ contract, isOnFormerFirstDay: true });
});

it('refuses a value that does not fit its field', () => {
  expect(() => userDataOfContract({ ...LOAN, number: 1_024 }, false)).toThrow(
    'number does not fit',
  );
});
