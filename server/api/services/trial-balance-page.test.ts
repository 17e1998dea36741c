import { describe, expect, it } from 'vitest';
import type { LedgerSums, TrialSums } from '../../../ledger/books/trial-balance.ts';
import { trialBalancePage, trialBalanceQuery } from './trial-balance-page.ts';

const NO_TOKEN = new Uint8Array(0);
/** Only ledger 156 has a first code without settled sums, as that of clearing accounts is. */
const ledger = (number: number, codes: number, pairs: number): LedgerSums =>
  ({
    ledger: number,
    codes: Array.from({ length: codes }, (_, code) => ({ code })),
    settled: Array.from({ length: codes }, (_, code) => ({ code })).slice(number === 156 ? 1 : 0),
    pairs: Array.from({ length: pairs }, (_, toUnit) => ({ toUnit })),
  }) as unknown as LedgerSums;
const WHOLE: TrialSums = {
  epoch: 9,
  cuts: [{ unit: 1, timestamp: 5n }],
  ledgers: [ledger(156, 3, 4), ledger(392, 1, 0), ledger(978, 0, 5)],
  wrong: Array.from({ length: 1_200 }, (_, i) => `line ${i}`),
};
const ROWS = 13;

/** Gives all rows in order, each with its ledger. */
const rowsOf = ({ ledgers }: TrialSums) =>
  ledgers.flatMap(({ ledger, codes, pairs }) => [...codes, ...pairs].map((row) => [ledger, row]));

describe('a trial balance in pages', () => {
  it.each([1, 2, 3, 5, 12, 13, 14])('of %i rows has each row once, in order', (limit) => {
    const pages: TrialSums[] = [];
    let token = NO_TOKEN;
    do {
      const page = trialBalancePage(WHOLE, trialBalanceQuery(0, limit, token));
      pages.push(page.balance);
      token = Uint8Array.from(page.nextPageToken);
    } while (token.length > 0);
    expect(pages).toHaveLength(Math.ceil(ROWS / limit));
    expect(pages.flatMap(rowsOf)).toEqual(rowsOf(WHOLE));
    expect(pages.map(({ wrong }) => wrong.length)).toEqual([1_001, ...pages.slice(1).map(() => 0)]);
    for (const { ledger: number, codes, settled } of pages.flatMap(({ ledgers }) => ledgers)) {
      expect(settled).toEqual(codes.filter(({ code }) => number !== 156 || code !== 0));
    }
    expect(pages[0]!.wrong.at(-1)).toBe('and 200 more');
  });

  it('goes on in the ledger of its first page, and nowhere else', () => {
    const tokenOf = (only: number) =>
      trialBalancePage(WHOLE, trialBalanceQuery(0, 5, NO_TOKEN, only)).nextPageToken;
    const query = trialBalanceQuery(0, 7, tokenOf(156), 156);
    expect(query).toEqual({ epoch: 9, ledger: 156, limit: 7, from: 5 });
    expect(trialBalancePage(WHOLE, query).balance.cuts).toEqual(WHOLE.cuts);
    expect(() => trialBalanceQuery(0, 7, tokenOf(156), 978)).toThrow('of another request');
    expect(() => trialBalanceQuery(0, 7, tokenOf(156))).toThrow('of another request');
    expect(() => trialBalanceQuery(0, 7, tokenOf(0), 156)).toThrow('of another request');
  });

  it('is whole without a limit', () => {
    const { balance, nextPageToken } = trialBalancePage(WHOLE, trialBalanceQuery(0, 0, NO_TOKEN));
    expect([balance, nextPageToken.length]).toEqual([WHOLE, 0]);
  });

  it('goes on in the epoch of its first page, and nowhere else', () => {
    const { nextPageToken: token } = trialBalancePage(WHOLE, trialBalanceQuery(0, 5, NO_TOKEN));
    expect(trialBalanceQuery(0, 7, token)).toEqual({ epoch: 9, ledger: 0, limit: 7, from: 5 });
    expect(trialBalanceQuery(9, 7, token)).toEqual({ epoch: 9, ledger: 0, limit: 7, from: 5 });
    expect(() => trialBalanceQuery(8, 7, token)).toThrow('page_token: of another request');
    expect(() => trialBalanceQuery(0, 0, token)).toThrow('page_token: of another request');
    expect(() => trialBalanceQuery(0, 7, token.subarray(1))).toThrow('page_token: damaged');
    expect(() => trialBalanceQuery(0, 8_191, NO_TOKEN)).toThrow('limit: 8191, at most 8190');
  });
});
