import { expect, it } from 'vitest';
import type { LedgerBalance } from '../../client/index.ts';
import { balanceText } from './trial-balance.ts';

const LEDGERS = [
  { number: 978, currency: 'EUR', scale: 2 },
  { number: 392, currency: 'JPY', scale: 0 },
];
const NONE = { debitsPending: 0n, debitsPosted: 0n, creditsPending: 0n, creditsPosted: 0n };
const SETTLED = [
  { ...NONE, code: 10, accounts: 1, debitsPosted: 150n },
  { ...NONE, code: 20, accounts: 3, creditsPosted: 150n },
];
const PAIR = { fromUnitId: 1, toUnitId: 2, crossings: 1, sentPending: 7n, receivedPending: 0n };
const BOOKED = {
  ledger: 978,
  codes: [{ ...NONE, code: 0, accounts: 2, creditsPosted: 150n, debitsPosted: 150n }, ...SETTLED],
  pairs: [{ ...PAIR, sentPosted: 150n, receivedPosted: 150n }],
};

const linesOf = (...ledgers: LedgerBalance[]) =>
  balanceText({ epoch: 4, ledgers }, LEDGERS)
    .split('\n')
    .filter((line) => !/^(code|from) /.test(line))
    .map((line) => line.replaceAll(/ {2,}/g, ' | '));

it("shows the settled sums of all ledgers first, and the units' own where they differ", () => {
  const local = { ledger: 392, settled: SETTLED, codes: SETTLED, pairs: [] };
  expect(linesOf({ ...BOOKED, settled: SETTLED }, local)).toEqual([
    'trial balance of epoch 4',
    '',
    'ledger 978 (EUR), settled',
    '10 | 1 | 1.50 EUR | 0.00 EUR | 0.00 EUR | 0.00 EUR',
    '20 | 3 | 0.00 EUR | 1.50 EUR | 0.00 EUR | 0.00 EUR',
    'total | 4 | 1.50 EUR | 1.50 EUR | 0.00 EUR | 0.00 EUR',
    'debits equal credits',
    '',
    'ledger 392 (JPY), settled',
    '10 | 1 | 150 JPY | 0 JPY | 0 JPY | 0 JPY',
    '20 | 3 | 0 JPY | 150 JPY | 0 JPY | 0 JPY',
    'total | 4 | 150 JPY | 150 JPY | 0 JPY | 0 JPY',
    'debits equal credits',
    '',
    'ledger 978 (EUR), as the units have booked it',
    'clearing | 2 | 1.50 EUR | 1.50 EUR | 0.00 EUR | 0.00 EUR',
    '10 | 1 | 1.50 EUR | 0.00 EUR | 0.00 EUR | 0.00 EUR',
    '20 | 3 | 0.00 EUR | 1.50 EUR | 0.00 EUR | 0.00 EUR',
    'total | 6 | 3.00 EUR | 3.00 EUR | 0.00 EUR | 0.00 EUR',
    '',
    'unit 1 | unit 2 | 1.50 EUR | 1.50 EUR | 0.07 EUR | 0.00 EUR | 1',
  ]);
});

it.each(['debitsPosted', 'creditsPending'])('says so if the settled %s are too high', (column) => {
  const settled = [...SETTLED, { ...NONE, code: 30, accounts: 1, [column]: 1n }];
  expect(linesOf({ ...BOOKED, settled })).toContain('DEBITS DO NOT EQUAL CREDITS');
});

it("shows the units' sums alone if an older server has answered", () => {
  expect(linesOf(BOOKED).slice(2, 5)).toEqual([
    'ledger 978 (EUR): the server that answered is too old to give settled sums',
    '',
    'ledger 978 (EUR), as the units have booked it',
  ]);
});

it('says that there is no account', () => {
  const empty = { epoch: 4, ledgers: [] };
  expect(balanceText(empty, LEDGERS)).toContain('there is no account');
  expect(balanceText(empty, LEDGERS, LEDGERS[0])).toContain('no account in ledger 978 (EUR)');
});
