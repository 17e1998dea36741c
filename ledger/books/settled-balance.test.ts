import { expect, it } from 'vitest';
import type { BalanceSums, CutAdjustment } from './settle-cut.ts';
import { settledBalance } from './settled-balance.ts';

const NONE = { debitsPending: 0n, debitsPosted: 0n, creditsPending: 0n, creditsPosted: 0n };
/** Unit 2 has credited 5 to an account with code 20, and unit 1 has yet to debit one with code 10. */
const CODES = [
  { ...NONE, code: 0, accounts: 2, debitsPosted: 5n },
  { ...NONE, code: 10, accounts: 1 },
  { ...NONE, code: 20, accounts: 1, creditsPosted: 5n },
];

function settle(change: Partial<BalanceSums>, code: number | undefined) {
  const settlement = { ...NONE, ...change, unit: 1, accountId: 7n, ledger: 978 } as CutAdjustment;
  const ledgers = [{ ledger: 978, codes: CODES, pairs: [] }];
  const sealed = { epoch: 1, cuts: [], ledgers, wrong: [], settlements: [settlement] };
  return settledBalance(sealed, () => code);
}

it("adds a settlement to its account's code, and leaves the sealed sums as they are", () => {
  const { ledgers, wrong } = settle({ debitsPosted: 5n }, 10);
  expect(wrong).toEqual([]);
  expect(ledgers[0]!.settled).toEqual([{ ...CODES[1], debitsPosted: 5n }, CODES[2]]);
  expect(ledgers[0]!.codes[1]).toEqual({ ...NONE, code: 10, accounts: 1 });
});

it('reports settled sums that do not balance, are negative, or name a missing account', () => {
  expect(settle({ debitsPosted: 4n }, 10).wrong).toEqual([
    'ledger 978, settled: debits 4, credits 5, pending 0 and 0',
  ]);
  expect(settle({ creditsPosted: -5n }, 10).wrong).toEqual([
    'ledger 978, settled: code 10 has a sum below 0',
  ]);
  expect(settle({ debitsPosted: 5n }, undefined).wrong).toContain(
    'ledger 978: unit 1 lacks account 7 of an open crossing',
  );
});
