import { describe, expect, it } from 'vitest';
import { applyBalances, BALANCE_ROW_WORDS } from '../balance-row.ts';
import type { AccountHandle } from '../handle.ts';
import { InvariantError } from '../invariant.ts';
import { ACCOUNT_ROW_WORDS, AccountFlag } from '../layout.ts';
import { accountOf, idWords, packAccounts } from '../testing/records.ts';
import { AccountStore, HotWord } from './account-store.ts';

const COUNT = 10_000;
const idOf = (n: number) => BigInt(n + 1) << 70n;

function filled(): AccountStore {
  const store = new AccountStore(5);
  for (let n = 0; n < COUNT; n += 1) {
    expect(store.create(packAccounts([accountOf({ id: idOf(n) })]), 0, n, 7)).toBe(n);
  }
  return store;
}

describe('the account store', () => {
  it('finds each account across many pages', () => {
    const store = filled();
    for (let n = 0; n < COUNT; n += 1) {
      const handle = store.find(idWords(idOf(n)), 0);
      const at = store.offsetOf(handle) + HotWord.timestamp;
      expect([handle, store.pageOf(handle)[at]]).toEqual([n, n]);
    }
    expect(store.find(idWords(idOf(COUNT)), 0)).toBe(-1);
  });

  it('returns new accounts whole and changed ones as balances, and can load what it returned', () => {
    const store = filled();
    const none = { accounts: new Uint32Array(0), balances: new Uint32Array(0) };
    const { accounts: all, balances } = store.takeChanged();
    expect([all.length, balances.length]).toEqual([COUNT * ACCOUNT_ROW_WORDS, 0]);
    expect(store.takeChanged()).toEqual(none);
    const changed = [9_000, 3, 4_096, 4_095, 3] as AccountHandle[];
    for (const handle of changed) {
      const [page, at] = [store.pageOf(handle), store.offsetOf(handle)];
      page.fill(handle, at + HotWord.latestTransfer, at + HotWord.total);
      for (let word = HotWord.debitsPending; word < HotWord.userData64; word += 1) {
        page[at + word] = ~word;
      }
      if (handle % 2 === 0) page[at + HotWord.codeAndFlags]! |= AccountFlag.closed << 16;
      store.markChanged(handle);
    }
    store.create(packAccounts([accountOf({ id: idOf(COUNT) })]), 0, COUNT, 7);
    expect(store.changedWords).toBe(ACCOUNT_ROW_WORDS + 4 * BALANCE_ROW_WORDS);
    const some = store.takeChanged((words) => new Uint32Array(words).fill(77));
    expect(some.accounts).toHaveLength(ACCOUNT_ROW_WORDS);
    expect(some.balances).toHaveLength(4 * BALANCE_ROW_WORDS);
    for (let at = 0; at < some.balances.length; at += BALANCE_ROW_WORDS) {
      applyBalances(some.balances, at, all, some.balances[at]! * ACCOUNT_ROW_WORDS);
    }
    const loaded = new AccountStore(6);
    loaded.load(all);
    const rowIn = (from: AccountStore, handle: AccountHandle): Uint32Array => {
      const row = new Uint32Array(ACCOUNT_ROW_WORDS);
      from.copyOut(handle, row, 0, true);
      return row;
    };
    for (const handle of changed) expect(rowIn(loaded, handle)).toEqual(rowIn(store, handle));
    expect(loaded.find(idWords(idOf(9_999)), 0)).toBe(9_999);
    expect(loaded.takeChanged()).toEqual(none);
  });

  it('refuses a duplicate id, and stored accounts with a gap in their handles', () => {
    const store = new AccountStore(5);
    const record = packAccounts([accountOf({})]);
    store.create(record, 0, 1, 0);
    expect(() => store.create(record, 0, 2, 0)).toThrow(InvariantError);
    const row = new Uint32Array(ACCOUNT_ROW_WORDS).fill(2);
    expect(() => new AccountStore(5).load(row)).toThrow(InvariantError);
  });
});
