import { describe, expect, it } from 'vitest';
import { PendingState } from '../../../ledger/layout.ts';
import { accountOf, transferOf } from '../../../ledger/model/fields.ts';
import { A, B, C, HistoryBuilder } from '../testing/history-builder.ts';
import { type ConsistentReadResult, wrongConsistentReads } from './consistent-reads.ts';
import { findSerialOrder } from './search.ts';

type Sums = readonly [debits: number, credits: number];

/** Shows the accounts A, B and C, as far as they are given. */
function balances(fromMs: number, toMs: number, ...sums: (Sums | null)[]): ConsistentReadResult {
  const accounts = sums.flatMap((own, i) => {
    if (own === null) return [];
    const [debitsPosted, creditsPosted] = own.map(BigInt) as [bigint, bigint];
    return { ...accountOf({ id: [A, B, C][i]!, debitsPosted, creditsPosted }), transfers: null };
  });
  return { client: 1, fromMs, toMs, accounts, transfers: [], ids: [] };
}

function wrongIn(script: HistoryBuilder, ...snapshots: ConsistentReadResult[]): string[] {
  const found = findSerialOrder(script);
  expect(found.verdict).toBe('explained');
  return wrongConsistentReads(script, found.order, snapshots).map(
    (text) => text.split(' the consistent')[0]!,
  );
}

const NO_SET = ['no set of whole transactions explains'];

describe('a consistent read', () => {
  it('shows a transfer on both sides or on none', () => {
    const script = new HistoryBuilder();
    script.booked([1, 9], { debit: A, credit: B, amount: 10n });
    expect(
      wrongIn(script, balances(2, 3, [0, 100], [0, 100]), balances(2, 3, [10, 100], [0, 110])),
    ).toEqual([]);
    expect(wrongIn(script, balances(2, 3, [0, 100], [0, 110]))).toEqual(NO_SET);
  });

  it('finds all of a chain or nothing', () => {
    const script = new HistoryBuilder();
    const { events } = script.booked(
      [1, 9],
      { debit: A, credit: C, amount: 1n },
      { debit: B, credit: C, amount: 1n },
    );
    const ids = events.map(({ id }) => id);
    const found = (count: number): ConsistentReadResult => {
      const transfers = ids
        .slice(0, count)
        .map((id) => ({ ...transferOf({ id }), state: PendingState.none }));
      return { ...balances(2, 3), ids, transfers };
    };
    expect([0, 1, 2].map((count) => wrongIn(script, found(count)))).toEqual([[], NO_SET, []]);
  });

  it('has all that was answered or read before it, and nothing that began after it', () => {
    const script = new HistoryBuilder();
    script.booked([4, 9], { debit: A, credit: B, amount: 10n });
    expect(wrongIn(script, balances(10, 11, [0, 100]))).toEqual(NO_SET);
    expect(wrongIn(script, balances(2, 3, [10, 100]))).toEqual(NO_SET);
    expect(wrongIn(script, balances(4, 5, [10, 100]), balances(6, 7, [0, 100]))).toHaveLength(1);
  });

  it('may have the later of two transfers alone, unless that needs the earlier', () => {
    const wrong = [100, 101].map((amount) => {
      const script = new HistoryBuilder();
      script.booked([2, 3], { debit: A, credit: B, amount: 10n });
      script.booked([4, 5], { debit: B, credit: C, amount: BigInt(amount) });
      return wrongIn(script, balances(1, 9, [0, 100], [amount, 100], [0, amount]));
    });
    expect(wrong).toEqual([[], NO_SET]);
  });
});
