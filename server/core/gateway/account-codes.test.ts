import { expect, it } from 'vitest';
import { accountOf, getWords, packAccounts } from '../../../ledger/testing/records.ts';
import { READ_ROWS_MAX } from '../limits.ts';
import type { RouterDone } from '../peers/router.ts';
import { CodeLookup } from './account-codes.ts';
import type { GatewayContext } from './context.ts';

/** In these units each account but number 0 exists, and has its number as its code. */
function fakeUnits() {
  const asked: [unit: number, ids: number][] = [];
  const waiting = new Set<() => void>();
  const request = (unit: number, _kind: number, words: Uint32Array, done: RouterDone) => {
    const ids = Array.from({ length: words.length / 4 }, (_, i) => getWords(words, 4 * i, 4));
    asked.push([unit, ids.length]);
    const answer = () => {
      waiting.delete(answer);
      const found = ids.filter((id) => id !== 0n);
      done(0, packAccounts(found.map((id) => accountOf({ id, code: Number(id), flags: 2 }))));
    };
    waiting.add(answer);
    return { cancel: () => waiting.delete(answer) };
  };
  return { context: { router: { request } } as unknown as GatewayContext, asked, waiting };
}

const MANY = Array.from({ length: READ_ROWS_MAX + 1 }, (_, i) => ({
  unit: 2,
  accountId: BigInt(i),
}));

it('asks for each account once, in its unit, and in batches that a unit takes', () => {
  const { context, asked, waiting } = fakeUnits();
  const accounts = [{ unit: 1, accountId: 9_000n }, ...MANY, MANY[5]!];
  const told: unknown[] = [];
  new CodeLookup(context, accounts, (codeOf) => told.push(accounts.map(codeOf)));
  for (const answer of waiting) answer();
  expect(asked).toEqual([
    [1, 1],
    [2, READ_ROWS_MAX],
    [2, 1],
  ]);
  expect(told).toEqual([accounts.map(({ accountId }) => Number(accountId) || undefined)]);
});

it('cancels a later batch too', () => {
  const { context, waiting } = fakeUnits();
  const lookup = new CodeLookup(context, MANY, () => {});
  [...waiting][0]!();
  expect(waiting.size).toBe(1);
  lookup.cancel();
  expect(waiting.size).toBe(0);
});
