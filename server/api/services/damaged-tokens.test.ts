import { describe, expect, it } from 'vitest';
import type { TrialSums } from '../../../ledger/books/trial-balance.ts';
import { EvenkeelError } from '../../core/error.ts';
import { decodeCursor } from '../../core/feed/cursor.ts';
import { Feed } from '../../core/feed/feed.ts';
import type { PageDone, RequestHandle } from '../../core/gateway/api.ts';
import { type PageRequest, readAccountPage, readQueryPage } from '../../core/gateway/pages.ts';
import { readSpreadPage } from '../../core/gateway/spread-page.ts';
import { contextOf, unitsOf } from '../../core/gateway/testing/model-units.ts';
import {
  packAccountQuery,
  packAccountTransfers,
  packTransferQuery,
} from '../../core/reads/filter.ts';
import { ALL, accountIdOf } from '../../core/reads/testing/query.ts';
import { trialBalancePage, trialBalanceQuery } from './trial-balance-page.ts';

const STEP = { kind: 'plain', debit: 0, credit: 1, amount: 5, pick: 0 } as const;
const BOOKED = Array.from({ length: 9 }, () => STEP);
const UNITS = unitsOf([BOOKED, BOOKED, BOOKED]);
const CONTEXT = contextOf(UNITS);
const FIRST = new Uint8Array(0);
const FEW = { ...ALL, limit: 2 };

/**
 * Takes the token of the page before, and gives the next one. Throws if the server refuses the
 * token.
 */
type Call = (token: Uint8Array) => Promise<Uint8Array>;

const paged =
  (filter: Uint32Array, start: (request: PageRequest, done: PageDone) => RequestHandle): Call =>
  (token) =>
    new Promise((resolve) => {
      start({ filter, token }, (_error, _words, next) => resolve(next));
    });

const ofAccount = packAccountTransfers({ ...FEW, accountId: accountIdOf(0) });
const BALANCE = {
  epoch: 9,
  ledgers: [{ ledger: 978, codes: [{}, {}, {}, {}], pairs: [] }],
  wrong: [],
} as unknown as TrialSums;

const CALLS: Readonly<Record<string, Call>> = {
  GetAccountTransfers: paged(ofAccount, (...asked) => readAccountPage(CONTEXT, ...asked)),
  'GetAccountTransfers of a spread account': paged(ofAccount, (...asked) =>
    readSpreadPage(CONTEXT, ...asked),
  ),
  QueryAccounts: paged(packAccountQuery(FEW), (...asked) =>
    readQueryPage(CONTEXT, 'accounts', ...asked),
  ),
  QueryTransfers: paged(packTransferQuery(FEW), (...asked) =>
    readQueryPage(CONTEXT, 'transfers', ...asked),
  ),
  GetTrialBalance: async (token) =>
    trialBalancePage(BALANCE, trialBalanceQuery(0, 1, token)).nextPageToken,
  WatchEvents: async (cursor) => {
    const after = cursor.length === 0 ? { account: 0n, row: 0n } : decodeCursor(1, cursor);
    return new Feed(1, UNITS[0]!, after, { events: 2, rows: 9 }).next().at(-1)!.cursor;
  },
};

describe.each(Object.entries(CALLS))('the page token that %s returns', (_, call) => {
  it('leads to the next page, and is refused if any bit is flipped or it is truncated', async () => {
    const token = await call(FIRST);
    expect(token.length).toBeGreaterThan(0);
    expect(await call(token)).not.toEqual(token);
    const flipped = Array.from({ length: token.length * 8 }, (_, bit) => {
      const damaged = token.slice();
      damaged[bit >> 3]! ^= 1 << (bit & 7);
      return damaged;
    });
    const cut = Array.from(token.slice(1), (_, i) => token.slice(0, i + 1));
    for (const damaged of [...flipped, ...cut]) {
      const error = await call(damaged).catch((reason: unknown) => reason);
      expect(error, damaged.join()).toBeInstanceOf(EvenkeelError);
      expect((error as EvenkeelError).code).toBe('invalid_request');
    }
  });
});
