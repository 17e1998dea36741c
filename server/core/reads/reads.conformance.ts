import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  AccountWord,
  BALANCES_WORDS,
  OPEN_ROW_WORDS,
  OpenRowWord,
  PendingState,
  RECORD_WORDS,
  RowKind,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
  TransferWord,
} from '../../../ledger/layout.ts';
import { resolves } from '../../../ledger/row-kind.ts';
import type { BooksUnderTest } from '../books/under-test.conformance.ts';
import { Feed } from '../feed/feed.ts';
import { putU64 } from '../words.ts';
import { accountBalance } from './account-balance.ts';
import { AccountHistory } from './account-history.ts';
import { accountTransfers } from './account-transfers.ts';
import { packAccountQuery, packAccountTransfers, packTransferQuery } from './filter.ts';
import { LOCATED_FAILED, locateTransfers, lookupTransfers } from './look-ups.ts';
import { unpackPage } from './page.ts';
import { queryAccounts } from './query-accounts.ts';
import { queryTransfers } from './query-transfers.ts';
import { rowKindOf, rowTimestampOf } from './row.ts';
import { TIMESTAMP_MAX } from './source.ts';
import { steps } from './testing/arbitrary.ts';
import { DrivenUnit } from './testing/driven-unit.ts';
import type { Step } from './testing/model.ts';
import { ALL, fourOf } from './testing/query.ts';

const UNIT = 1;

/**
 * Compares reads over a real machine and real books with what the machine itself said at every
 * moment.
 */
export function describeReads(
  name: string,
  make: () => BooksUnderTest,
  runs: { readonly count: number; readonly steps: number },
): void {
  describe(`reads over ${name}`, () => {
    const drive = async (taken: readonly Step[], everyWriteBack: number): Promise<DrivenRun> => {
      const host = make();
      const unit = new DrivenUnit(host.open(UNIT));
      for (const [i, step] of taken.entries()) {
        unit.take(step);
        if (i % everyWriteBack === 0)
          await new Promise<void>((resolve) => unit.writeBatch(resolve));
      }
      return { unit, dispose: () => host.dispose() };
    };
    const check = (test: (unit: DrivenUnit) => void) =>
      fc.assert(
        fc.property(
          steps(runs.steps),
          fc.integer({ min: 1, max: runs.steps }),
          async (taken, everyWriteBack) => {
            const { unit, dispose } = await drive(taken, everyWriteBack);
            try {
              test(unit);
            } finally {
              await dispose();
            }
          },
        ),
        { numRuns: runs.count },
      );

    it('return every balance at every time', () =>
      check((unit) => {
        unit.accounts.forEach((id, handle) => {
          for (const { timestamp, balances } of unit.snapshots) {
            const query = new Uint32Array(8);
            query.set(id);
            putU64(query, 4, timestamp);
            expect(fourOf(accountBalance(unit, query))).toEqual(balances[handle]);
          }
        });
      }));

    it('list the accounts with their balances of any time', () =>
      check((unit) => {
        for (const { timestamp, balances } of unit.snapshots.filter((_, i) => i % 3 === 0)) {
          const filter = packAccountQuery({ ...ALL, unit: UNIT, at: timestamp });
          const { rows } = unpackPage(queryAccounts(unit, filter), 0, RECORD_WORDS);
          expect(rows.map((record) => fourOf(record, AccountWord.debitsPending))).toEqual(balances);
        }
      }));

    it('give the balances after each transfer of an account, in both directions', () =>
      check((unit) => {
        const after = new Map(unit.snapshots.map((one) => [one.timestamp, one.balances]));
        unit.accounts.forEach((accountId, handle) => {
          const lists = [false, true].map((reversed) => {
            const query = { ...ALL, accountId, balances: true, reversed };
            const words = accountTransfers(unit, packAccountTransfers(query));
            const { rows } = unpackPage(words, RECORD_WORDS, TRANSFER_ROW_WORDS + BALANCES_WORDS);
            for (const row of rows) {
              const balances = after.get(rowTimestampOf(row))![handle];
              expect(fourOf(row, TRANSFER_ROW_WORDS)).toEqual(balances);
            }
            return rows;
          });
          expect(lists[1]!.toReversed()).toEqual(lists[0]);
        });
      }));

    it("give an account's rows between any bounds, in both directions", () =>
      check((unit) => {
        unit.accounts.forEach((accountId, handle) => {
          const all = historyOf(unit, accountId, handle).rows(0n, TIMESTAMP_MAX, false, 9_999);
          const times = all.map(rowTimestampOf);
          for (let n = 0; n < times.length; n += 7) {
            const [from, to] = [times[n]!, times.at(-1 - (n >> 1))!];
            const limit = 1 + (n % 20);
            const inside = times.filter((time) => time >= from && time <= to);
            for (const reversed of [false, true]) {
              const found = historyOf(unit, accountId, handle).rows(from, to, reversed, limit);
              const wanted = reversed ? inside.toReversed() : inside;
              expect(found.map(rowTimestampOf)).toEqual(wanted.slice(0, limit));
            }
          }
        });
      }));

    it('feed events with the balances of that moment', () =>
      check((unit) => {
        const after = new Map(unit.snapshots.map((one) => [one.timestamp, one.balances]));
        const limits = { events: 7, rows: 30, accounts: 2 };
        const feed = new Feed(UNIT, unit, { account: 0n, row: 0n }, limits);
        const timestamps: bigint[] = [];
        while (feed.hasMore) {
          for (const event of feed.next()) {
            const row = event.transfer ?? event.pending;
            if (row === null) continue;
            timestamps.push(event.timestamp);
            const handleOf = (word: number) =>
              unit.accounts.findIndex((id) => id.every((value, i) => row[word + i] === value));
            const moment = after.get(event.timestamp)!;
            const { debitBalances, creditBalances } = event;
            const [debit, credit] = [
              handleOf(TransferWord.debitAccountId),
              handleOf(TransferWord.creditAccountId),
            ];
            expect(debitBalances && fourOf(debitBalances)).toEqual(moment[debit] ?? null);
            expect(creditBalances && fourOf(creditBalances)).toEqual(moment[credit] ?? null);
          }
        }
        expect(timestamps).toEqual([...timestamps].sort((a, b) => Number(a - b)));
      }));

    it('agree with each other on transfers, their states and their user data', () =>
      check((unit) => {
        const all = rowsOf(unit, ALL);
        const ids = all.flatMap((row) => [...row.subarray(0, 4)]);
        const found = lookupTransfers(unit, Uint32Array.from(ids));
        const listed = all.flatMap((row) => [...row]);
        expect([...found]).toEqual(listed);
        for (let userData64 = 0n; userData64 < 5n; userData64 += 1n) {
          const wanted = all.filter((row) => BigInt(row[TransferWord.userData64]!) === userData64);
          expect(rowsOf(unit, { ...ALL, userData64 })).toEqual(wanted);
        }
        for (const pendingState of Object.values(PendingState)) {
          if (pendingState === PendingState.none) continue;
          const wanted = all.filter((row) => row[TransferRowWord.pendingState] === pendingState);
          expect(rowsOf(unit, { ...ALL, pendingState })).toEqual(wanted);
        }
      }));

    it('know the home unit of each transfer: those from elsewhere, open ones and failed ids too', () =>
      check((unit) => {
        const idOf = (id: number) => Uint32Array.of(id, 0, 0, 0);
        const open = unit.machine.openCrossings();
        const isOpen = (id: number) =>
          open.some((word, at) => at % OPEN_ROW_WORDS === OpenRowWord.record && word === id);
        for (let id = 1; id <= runs.steps; id += 1) {
          const [located] = locateTransfers(unit, idOf(id));
          const row = lookupTransfers(unit, idOf(id));
          if (row.length > 0 && !(rowKindOf(row) === RowKind.creditSide && resolves(row))) {
            expect(located).toBe(
              rowKindOf(row) === RowKind.creditSide ? row[TransferRowWord.kind]! >>> 16 : UNIT,
            );
          } else if (isOpen(id)) expect(located).toBe(UNIT);
          else expect([0, LOCATED_FAILED | UNIT]).toContain(located);
        }
      }));
  });
}

function historyOf(unit: DrivenUnit, accountId: Uint32Array, handle: number): AccountHistory {
  return new AccountHistory(unit, accountId, handle);
}

interface DrivenRun {
  readonly unit: DrivenUnit;
  readonly dispose: () => Promise<void>;
}

function rowsOf(unit: DrivenUnit, query: Parameters<typeof packTransferQuery>[0]): Uint32Array[] {
  const words = queryTransfers(unit, packTransferQuery(query));
  return unpackPage(words, 0, TRANSFER_ROW_WORDS).rows.map((row) => row.slice());
}
