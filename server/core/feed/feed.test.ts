import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { flagsOf } from '../../../ledger/fields.ts';
import { AccountWord, RowKind, TransferRowWord, TransferWord } from '../../../ledger/layout.ts';
import { rowKindOf, rowTimestampOf } from '../reads/row.ts';
import { models, steps } from '../reads/testing/arbitrary.ts';
import { type Booked, ModelUnit } from '../reads/testing/model.ts';
import { fourOf } from '../reads/testing/query.ts';
import { u64At } from '../words.ts';
import { decodeCursor } from './cursor.ts';
import { EventKind, EventSide, type FeedEvent } from './event.ts';
import { Feed } from './feed.ts';

const UNIT = 3;
const START = { account: 0n, row: 0n };
const LIMITS = { events: 256, rows: 1_024 };

function takeAll(feed: Feed): FeedEvent[] {
  const events: FeedEvent[] = [];
  while (feed.hasMore) events.push(...feed.next());
  return events;
}

/** Works out by brute force what the event must say. */
function expected(unit: ModelUnit, { row, debitAfter, creditAfter, resolves }: Booked): object {
  const leg = rowKindOf(row);
  const isExpiry = leg >= RowKind.expiry;
  const flags = isExpiry ? 0 : flagsOf(row);
  const kind = isExpiry
    ? EventKind.expired
    : ({ 2: EventKind.pending, 4: EventKind.posted, 8: EventKind.voided }[flags] ??
      EventKind.transfer);
  const resolved = resolves === null ? null : unit.booked[resolves]!.row;
  const states = { [EventKind.posted]: 2, [EventKind.voided]: 3, [EventKind.expired]: 4 };
  return {
    kind,
    timestamp: rowTimestampOf(row),
    transfer: isExpiry ? null : [row[TransferWord.id], flags === 2 ? 1 : 0],
    pending: resolved && [resolved[TransferWord.id], states[kind as keyof typeof states]],
    requested: unit.requested.get(rowTimestampOf(row)) ?? null,
    side:
      creditAfter === null
        ? EventSide.debit
        : debitAfter === null
          ? EventSide.credit
          : EventSide.both,
    debit: debitAfter,
    credit: creditAfter,
    debitAccount: debitAfter && row[TransferWord.debitAccountId],
    creditAccount: creditAfter && row[TransferWord.creditAccountId],
  };
}

const idOf = (account: Uint32Array | null) => (account === null ? null : account[AccountWord.id]);

function plain(event: FeedEvent): object {
  const idAndState = (row: Uint32Array | null) =>
    row && [row[TransferWord.id], row[TransferRowWord.pendingState]];
  return {
    kind: event.kind,
    timestamp: event.timestamp,
    transfer: idAndState(event.transfer),
    pending: idAndState(event.pending),
    requested: event.requested && event.requested[0]!,
    side: event.side,
    debit: event.debitBalances && fourOf(event.debitBalances),
    credit: event.creditBalances && fourOf(event.creditBalances),
    debitAccount: idOf(event.debitAccount),
    creditAccount: idOf(event.creditAccount),
  };
}

const isListed = ({ row }: Booked) =>
  rowKindOf(row) <= RowKind.creditSide || rowKindOf(row) >= RowKind.expiry;

describe('a feed', () => {
  it('reports all that happened in order, with exact balances, however small its cache', async () => {
    const limits = fc.record({
      events: fc.integer({ min: 1, max: 20 }),
      rows: fc.integer({ min: 0, max: 300 }),
      accounts: fc.integer({ min: 1, max: 4 }),
    });
    await fc.assert(
      fc.property(models(80), limits, (unit, few) => {
        const events = takeAll(new Feed(UNIT, unit, START, few));
        const transfers = events.filter(({ account }) => account === null);
        expect(transfers.map(plain)).toEqual(
          unit.booked.filter(isListed).map((booked) => expected(unit, booked)),
        );
        expect(events.filter(({ account }) => account !== null)).toHaveLength(4);
      }),
      { numRuns: 100 },
    );
  });

  it('goes on live, and from any cursor as if it had never stopped', async () => {
    await fc.assert(
      fc.property(models(50), steps(30), fc.nat({ max: 60 }), (unit, later, at) => {
        const feed = new Feed(UNIT, unit, START, LIMITS);
        const events = takeAll(feed);
        expect(feed.hasMore).toBe(false);
        unit.run(later);
        events.push(...takeAll(feed));
        expect(events.map(plain).slice(4)).toEqual(
          unit.booked.filter(isListed).map((booked) => expected(unit, booked)),
        );
        const cut = at % (events.length + 1);
        const cursor = events[cut - 1]?.cursor;
        const from = cursor === undefined ? START : decodeCursor(UNIT, cursor);
        const rest = takeAll(new Feed(UNIT, unit.writeBackTo(at), from, LIMITS));
        expect(rest).toEqual(events.slice(cut));
      }),
      { numRuns: 100 },
    );
  });

  it('starts after any time', async () => {
    await fc.assert(
      fc.property(models(60), fc.nat({ max: 130 }), (unit, later) => {
        const after = 10_000n + BigInt(later);
        const events = takeAll(new Feed(UNIT, unit, { account: after, row: after }, LIMITS));
        const wanted = unit.booked.filter(isListed).map((booked) => expected(unit, booked));
        expect(events.map(plain)).toEqual(
          wanted.filter((event) => (event as { timestamp: bigint }).timestamp > after),
        );
      }),
    );
  });

  it('puts accounts where they were created, without balances', () => {
    // The accounts are created at 1,000, 1,010, 1,020 and 1,030.
    const unit = new ModelUnit(6n, 1_000n).run(
      Array.from({ length: 4 }, () => {
        return { kind: 'plain' as const, debit: 0, credit: 0, amount: 5, pick: 0 };
      }),
    );
    const events = takeAll(new Feed(UNIT, unit.writeBackTo(2), START, { events: 3, rows: 9 }));
    const T = EventKind.transfer;
    const A = EventKind.accountCreated;
    expect(events.map(({ kind }) => kind)).toEqual([A, T, A, T, T, A, T, A]);
    expect(events.map(({ timestamp }) => Number(timestamp) - 1_000)).toEqual([
      0, 6, 10, 12, 18, 20, 24, 30,
    ]);
    expect(fourOf(events[0]!.account!, 4)).toEqual([0n, 0n, 0n, 0n]);
    expect(u64At(events[2]!.account!, 30)).toBe(1_010n);
  });

  it('gives few events at once, and reads few rows of the books for their balances', () => {
    const taken = Array.from({ length: 300 }, (_, debit) => {
      return { kind: 'plain' as const, debit, credit: 0, amount: 5, pick: 0 };
    });
    const unit = new ModelUnit().run(taken).writeBackTo(300);
    const from = { account: 9_999n, row: 0n };
    const oneAccount = { events: 10, rows: 1, accounts: 1 };
    const cold = new Feed(UNIT, unit, from, oneAccount);
    for (let n = 0; n < 100; n += 1) expect(cold.next()).toHaveLength(1);
    const warm = new Feed(UNIT, unit, from, { events: 10, rows: 1_000 });
    expect(warm.next()).toHaveLength(10);
  });
});
