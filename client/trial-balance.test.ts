import { expect, it } from 'vitest';
import { encode, toBytes } from './testing/schema.ts';
import { decodeTrialBalance } from './trial-balance.ts';

it('a trial balance decodes to what it holds, sums longer than 16 bytes too', () => {
  const sums = { debitsPending: 1n, debitsPosted: 300n, creditsPending: 0n, creditsPosted: 7n };
  const sent = { sentPending: 5n, sentPosted: 6n, receivedPending: 7n, receivedPosted: 8n };
  const bytesOf = (all: Record<string, bigint>) =>
    Object.fromEntries(Object.entries(all).map(([name, value]) => [name, toBytes(value)]));
  const long = Buffer.from([1, ...Array<number>(17).fill(0)]);
  const bytes = encode('GetTrialBalanceResponse', {
    epoch: 9,
    ledgers: [
      {
        ledger: 978,
        codes: [{ code: 10, accounts: 2, ...bytesOf(sums), creditsPosted: long }, { code: 0 }],
        settled: [{ code: 10, accounts: 2, ...bytesOf(sums) }],
        pairs: [{ fromUnitId: 1, toUnitId: 256, crossings: 3, ...bytesOf(sent) }],
      },
    ],
    cuts: [{ unit: 1, timestamp: '1769860800000000001' }],
    wrong: ['this', 'that'],
  });
  const none = { debitsPending: 0n, debitsPosted: 0n, creditsPending: 0n, creditsPosted: 0n };
  expect(decodeTrialBalance(bytes)).toEqual({
    epoch: 9,
    cuts: [{ unit: 1, timestamp: 1_769_860_800_000_000_001n }],
    ledgers: [
      {
        ledger: 978,
        codes: [
          { code: 10, accounts: 2, ...sums, creditsPosted: 2n ** 136n },
          { code: 0, accounts: 0, ...none },
        ],
        settled: [{ code: 10, accounts: 2, ...sums }],
        pairs: [{ fromUnitId: 1, toUnitId: 256, crossings: 3, ...sent }],
      },
    ],
    wrong: ['this', 'that'],
  });
});

it('the settled sums are absent, not empty, in the answer of an older server', () => {
  const ledgers = [{ ledger: 978, codes: [{ code: 10, accounts: 2 }] }];
  const balance = decodeTrialBalance(encode('GetTrialBalanceResponse', { epoch: 9, ledgers }));
  expect(Object.keys(balance.ledgers[0]!)).toEqual(['ledger', 'codes', 'pairs']);
});
