import { beforeAll, describe, expect, it } from 'vitest';
import {
  AccountWord,
  PendingState,
  RowKind,
  TransferRowWord,
  TransferWord,
} from '../../ledger/layout.ts';
import { rowKindOf } from '../../ledger/row-kind.ts';
import { TransferStatus } from '../../ledger/status.ts';
import type { ScanQuery } from '../../server/core/books/books.ts';
import { contention } from '../drills/contention.ts';
import type { LoadReadResult } from '../load/read-results.ts';
import { RequestKind } from '../load/requests.ts';
import { testPlan } from '../testing/plan.ts';
import type { CheckedRun } from './checker.ts';
import { CHECKERS_OF_HISTORY } from './index.ts';
import { runToRecovery } from './settle.ts';
import { sweepsEnd } from './sweeps.ts';
import { loadedRun, withMembers, withReplica } from './testing/settled-run.ts';

let run: CheckedRun;

beforeAll(() => {
  run = loadedRun(testPlan({ ...contention.load, perSecond: 200, accounts: 5 }, 1_200));
  expect(runToRecovery(run).findings).toEqual([]);
});

/** The result has each finding behind the name of its check. */
function wrongIn(changed: CheckedRun): string {
  return CHECKERS_OF_HISTORY.filter((checker) => checker.appliesTo?.(changed) !== false)
    .flatMap((checker) => checker.check(changed).findings)
    .map(({ check, text }) => `${check}: ${text}`)
    .join('\n');
}

function booksOfUnit1() {
  return run.world.host(1).server!.unit(1)!.books;
}

/**
 * Returns the run with its first row of one of these kinds replaced by the result of `change` on a
 * clone.
 */
function withRow(legs: readonly number[], change: (row: Uint32Array) => Uint32Array[]): CheckedRun {
  const books = booksOfUnit1();
  const scan = (query: ScanQuery) => {
    const rows = books.scan(query);
    const at = rows.findIndex((row) => legs.includes(rowKindOf(row)));
    return rows.toSpliced(at, 1, ...change(rows[at]!.slice()));
  };
  return withReplica(run, 1, 1, { books: withMembers(books, { scan }) });
}

/** The last reading of this kind that has found something is replaced. */
function withReading(
  kind: number,
  isConsistent: boolean,
  change: (reading: LoadReadResult) => Partial<LoadReadResult>,
): CheckedRun {
  const { readResults, requests } = run.load;
  const at = readResults.findLastIndex(
    ({ row, accounts, transfers }) =>
      requests.kind[row] === kind &&
      requests.isConsistent(row) === isConsistent &&
      accounts.length + transfers.length > 0,
  );
  const changed = readResults.with(at, { ...readResults[at]!, ...change(readResults[at]!) });
  return { ...run, load: withMembers(run.load, { readResults: changed }) };
}

describe('a contended run', () => {
  it('passes every check of its history, and each check examines something', () => {
    for (const checker of [...CHECKERS_OF_HISTORY, sweepsEnd]) {
      const { findings, checked } = checker.check(run);
      expect(findings).toEqual([]);
      expect(checked, checker.name).toBeGreaterThan(5);
    }
  });

  it('meets the refusals that depend on order', () => {
    const { status, statuses, count, details } = run.load.requests;
    const told = [...status.subarray(0, count), ...[...statuses.values()].flat()];
    const { exceeds_credits, exceeds_debits, debit_account_already_closed, exists } =
      TransferStatus;
    expect(told).toEqual(
      expect.arrayContaining([
        exceeds_credits,
        exceeds_debits,
        debit_account_already_closed,
        exists,
      ]),
    );
    expect([...details.values()].some(({ isAlone }) => isAlone)).toBe(true);
  });
});

describe('the checks of a history find', () => {
  it('a refusal for another reason', () => {
    const { requests } = run.load;
    const status = requests.status.slice();
    const row = status.findIndex(
      (told, at) => told === TransferStatus.exceeds_credits && requests.transfers[at] === 1,
    );
    status[row] = TransferStatus.credit_account_not_found;
    const load = withMembers(run.load, { requests: withMembers(requests, { status }) });
    expect(wrongIn({ ...run, load })).toMatch(
      /^histories linearizable: .*credit_account_not_found/,
    );
  });

  it.each([
    ['a side that is missing', (): Uint32Array[] => []],
    ['a side that is booked twice', (row: Uint32Array) => [row, row]],
    ['sides with two amounts', (row: Uint32Array) => [row.with(TransferWord.amount, 1)]],
  ])('%s', (_, change) => {
    expect(wrongIn(withRow([RowKind.creditSide], change))).toContain(
      'is not one side of a whole transfer',
    );
  });

  it('an expiry before its time', () => {
    const timeWord = TransferRowWord.rowTimestamp + 1;
    const early = withRow([RowKind.expiry, RowKind.debitSideExpiry], (row) => [
      row.with(timeWord, row[timeWord]! - 1),
    ]);
    expect(wrongIn(early)).toContain('has expired before its deadline');
  });

  it('a hold in another state', () => {
    const posted = withRow([RowKind.both], (row) => [
      row.with(
        TransferRowWord.pendingState,
        row[TransferRowWord.pendingState] === PendingState.posted
          ? PendingState.voided
          : PendingState.posted,
      ),
    ]);
    expect(wrongIn(posted)).toMatch(/^reference agrees: #\S+ in unit 1 is not/);
  });

  it('a balance that does not match its transfers', () => {
    const books = booksOfUnit1();
    const image = books.load();
    const accounts = [...image.accounts].map((piece) => piece.with(AccountWord.creditsPosted, 1));
    const load = () => ({ ...image, accounts });
    expect(wrongIn(withReplica(run, 1, 1, { books: withMembers(books, { load }) }))).toMatch(
      /^reference agrees: in the books/,
    );
  });

  it.each([
    [false, /^accounts read as booked: .*never had/],
    [true, /^consistent reads whole: /],
  ])('a read with a balance that never existed (consistent: %s)', (isConsistent, text) => {
    const change = ({ accounts }: LoadReadResult) => ({
      accounts: accounts.map((one) => ({ ...one, debitsPending: 1n })),
    });
    expect(wrongIn(withReading(RequestKind.getAccount, isConsistent, change))).toMatch(text);
  });

  it('a stale read', () => {
    const none = { debitsPending: 0n, debitsPosted: 0n, creditsPending: 0n, creditsPosted: 0n };
    const change = ({ accounts }: LoadReadResult) => ({ accounts: [{ ...accounts[0]!, ...none }] });
    expect(wrongIn(withReading(RequestKind.getAccount, false, change))).toContain(
      'acknowledged or read before',
    );
  });

  it('a statement that lacks a transfer', () => {
    const change = ({ accounts: [one] }: LoadReadResult) => ({
      accounts: [{ ...one!, transfers: one!.transfers!.slice(1) }],
    });
    expect(wrongIn(withReading(RequestKind.statement, false, change))).toContain(
      'with other transfers',
    );
  });

  it('look-ups that miss what was acknowledged, or show another amount', () => {
    const readResults = run.load.readResults.map((reading) => ({ ...reading, transfers: [] }));
    expect(wrongIn({ ...run, load: withMembers(run.load, { readResults }) })).toContain(
      'was acknowledged, and is not found',
    );
    const change = ({ transfers }: LoadReadResult) => ({
      transfers: transfers.map((one) => ({ ...one, amount: 1n })),
    });
    expect(wrongIn(withReading(RequestKind.getTransfers, false, change))).toContain(
      'as the books never had it',
    );
  });

  it('sweeps that wait too long', () => {
    const { requests } = run.load;
    const answeredMs = requests.answeredMs.map((ms) => ms + 10_000);
    const load = withMembers(run.load, { requests: withMembers(requests, { answeredMs }) });
    expect(sweepsEnd.check({ ...run, load }).findings[0]!.text).toMatch(/took \d+ ms/);
  });
});
