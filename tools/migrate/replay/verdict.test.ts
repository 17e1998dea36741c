import { describe, expect, test } from 'vitest';
import type { Transfer } from '../../../client/index.ts';
import type { BookRow } from '../book/book.ts';
import { parseBook } from '../book/csv.ts';
import { changesOf } from './booked-row.ts';
import { planTransfer } from './plan.ts';
import type { PriorState } from './prior-state.ts';
import { checkReplay } from './verdict.ts';

const HEADER =
  'transaction_id,date,account_id,side,operation,purpose,amount_haler,recorded_balance_haler,partner_bank,partner_account\n';

function book(...lines: string[]): readonly BookRow[] {
  return parseBook('week.csv', Buffer.from(`${HEADER}${lines.join('\n')}\n`)).rows;
}

const [deposit, withdrawal, second] = [
  '1,2026-01-05,7,credit,cash-deposit,,1000,1000,,',
  '2,2026-01-06,7,debit,cash-withdrawal,,200,800,,',
  '3,2026-01-07,7,credit,transfer-in,,50,850,AB,',
];

/** Gives the row's transfer as the ledger returns it. Fields that are not set here are 0. */
function transferOf(row: BookRow): Transfer {
  return { ...planTransfer(row), flags: 0, pendingState: 'none' } as Transfer;
}

/** Gives the ledger's state after these rows, compared with the rows in `now`. */
function held(booked: readonly BookRow[], balance: bigint, now = booked): PriorState {
  return {
    booked: new Map(
      booked.map((row) => {
        const transfer = transferOf(row);
        const same = now.find(({ transactionId }) => transactionId === row.transactionId)!;
        return [row.transactionId, { transfer, changes: changesOf(same, transfer), times: 1 }];
      }),
    ),
    balances: new Map(balance === 0n ? [] : [[7, balance]]),
  };
}

const NOTHING = held([], 0n);

describe('the verdict on a book', () => {
  test('begins from nothing in an empty ledger', () => {
    const rows = book(deposit, withdrawal);
    const returned = new Map([
      [1, 1_000n],
      [2, 800n],
    ]);
    expect(checkReplay(rows, NOTHING, returned)).toEqual({
      booked: 2,
      existed: 0,
      balancesExact: 2,
      balanceOffMax: 0n,
      wrong: null,
      gaps: 0,
    });
  });

  test('begins from the balance before a later file', () => {
    const verdict = checkReplay(book(second), held([], 800n), new Map([[3, 850n]]));
    expect(verdict).toMatchObject({ balancesExact: 1, existed: 0, wrong: null, gaps: 0 });
  });

  test('counts previously booked rows once, wherever they are in the file', () => {
    const rows = book(deposit, withdrawal, second);
    const overlap = checkReplay(rows, held(rows.slice(0, 2), 800n), new Map([[3, 850n]]));
    expect(overlap).toMatchObject({ booked: 3, existed: 2, balancesExact: 3, wrong: null });
    // The ledger had only the last row, with a balance of 50. The other rows then made it 1,050 and
    // 850.
    const returned = new Map([
      [1, 1_050n],
      [2, 850n],
    ]);
    const behind = checkReplay(rows, held(rows.slice(2), 50n), returned);
    expect(behind).toMatchObject({ booked: 3, existed: 1, balancesExact: 3, wrong: null });
  });

  test('says so when a file is missing between this one and the last', () => {
    const verdict = checkReplay(book(second), held([], 1_000n), new Map([[3, 1_050n]]));
    expect(verdict).toMatchObject({ balancesExact: 0, balanceOffMax: 200n, wrong: null, gaps: 1 });
  });

  test('names the first row whose balance does not follow from the one before', () => {
    const rows = book(deposit, withdrawal, second);
    const returned = new Map([
      [1, 1_000n],
      [2, 700n],
      [3, 750n],
    ]);
    const { wrong } = checkReplay(rows, NOTHING, returned);
    expect(wrong).toEqual({ row: rows[1], balance: 700n, expected: 800n });
  });

  test('of a run that ended early reports what is booked, and checks nothing after a missing row', () => {
    const rows = book(deposit, withdrawal, second);
    const verdict = checkReplay(rows, held(rows.slice(2), 50n), new Map([[1, 1_050n]]));
    expect(verdict).toMatchObject({ booked: 2, existed: 1, balancesExact: 1, wrong: null });
  });

  test('does not count a row as booked if its values have changed', () => {
    const rows = book(deposit, withdrawal.replace('200,800', '300,700'));
    const verdict = checkReplay(rows, held(book(deposit, withdrawal), 800n, rows), new Map());
    expect(verdict).toMatchObject({ booked: 1, existed: 1, balancesExact: 1, wrong: null });
  });
});

describe('a row that is booked', () => {
  const [row] = book(second);

  test('is the same whatever its line, its record and its partner account are', () => {
    const [, moved] = book(deposit, second.replace('850,AB,', '900,AB,77'));
    expect(changesOf(moved!, transferOf(row!))).toEqual([]);
  });

  test.each([
    ['2026-01-07', '2026-01-08', ['date was 2026-01-07, is 2026-01-08']],
    [',7,', ',8,', ['account_id was 7, is 8']],
    [',50,', ',51,', ['amount_haler was 50, is 51']],
    ['credit,transfer-in', 'debit,transfer-in', ['side was credit, is debit']],
    [',AB,', ',CD,', ['operation, purpose or partner_bank differs']],
    ['transfer-in', 'transfer-out', ['operation, purpose or partner_bank differs']],
  ])('with %s for %s is reported as changed', (was, is, changes) => {
    const [changed] = book(second.replace(was, is));
    expect(changesOf(changed!, transferOf(row!))).toEqual(changes);
  });
});
