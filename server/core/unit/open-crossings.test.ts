import { describe, expect, it } from 'vitest';
import { completeSubBatch } from '../../../ledger/entry-builder.ts';
import { TransferFlag, TransferWord } from '../../../ledger/layout.ts';
import { TransferStatus } from '../../../ledger/status.ts';
import { accountOf, transferOf } from '../../../ledger/testing/records.ts';
import { accountIn } from '../../../ledger/testing/slots.ts';
import { UnitUnderTest } from '../../../ledger/testing/unit-under-test.ts';
import { putU64, u64At } from '../words.ts';
import {
  CROSSING_WORDS,
  CrossingWord,
  crossingsQueryProblem,
  listOpenCrossings,
  openSummary,
} from './open-crossings.ts';

const HOME = 1;
const SECOND_NS = 1_000_000_000n;
const START_NS = 1_000n * SECOND_NS;

/**
 * The transfers leave unit 1 a second apart, each for one of the given units; their ids count from
 * 1.
 */
function unitWith(...farUnits: readonly number[]): UnitUnderTest {
  const home = new UnitUnderTest(HOME, 0, { firstTimestamp: START_NS - SECOND_NS });
  home.initialise();
  const debit = accountIn(HOME, 0);
  home.apply({ kind: 'accounts', events: [accountOf({ id: debit })], balances: false });
  farUnits.forEach((farUnit, i) => {
    home.advanceTo(START_NS + BigInt(i) * SECOND_NS);
    const credit = accountIn(farUnit, 0);
    const event = transferOf({ id: BigInt(i + 1), debit, credit, amount: 5n });
    home.apply({ kind: 'transfers', events: [event], balances: false });
  });
  return home;
}

function query(minAgeNs: bigint, limit: number): Uint32Array {
  const words = Uint32Array.of(0, 0, limit, 0);
  putU64(words, 0, minAgeNs);
  return words;
}

/** Shows id, far unit, age in seconds and whether the crossing is decided. */
function shown(rows: Uint32Array): (number | boolean)[][] {
  return Array.from({ length: rows.length / CROSSING_WORDS }, (_, i) => {
    const at = i * CROSSING_WORDS;
    expect(rows[at + CrossingWord.homeUnit]).toBe(HOME);
    return [
      rows[at + CrossingWord.record + TransferWord.id]!,
      rows[at + CrossingWord.farUnit]!,
      Number(u64At(rows, at + CrossingWord.age)) / 1e9,
      rows[at + CrossingWord.isDecided] === 1,
    ];
  });
}

describe('open crossings', () => {
  const nowNs = START_NS + 10n * SECOND_NS;

  it('are listed over all far units, oldest first, as many as asked for and no younger ones', () => {
    const { plain } = unitWith(3, 2, 3, 2);
    const list = (minAgeNs: bigint, limit: number) =>
      shown(listOpenCrossings(plain, [], nowNs, query(minAgeNs, limit)));
    expect(list(0n, 9)).toEqual([
      [1, 3, 10, false],
      [2, 2, 9, false],
      [3, 3, 8, false],
      [4, 2, 7, false],
    ]);
    expect(list(8n * SECOND_NS, 9).map(([id]) => id)).toEqual([1, 2, 3]);
    expect(list(0n, 2).map(([id]) => id)).toEqual([1, 2]);
  });

  it('are told apart by whether the leader has their decision', () => {
    const { plain } = unitWith(3, 2, 3);
    const item = { sequenceLo: 2, sequenceHi: 0, status: TransferStatus.created };
    const rows = listOpenCrossings(plain, [completeSubBatch(3, [item])], nowNs, query(0n, 9));
    expect(shown(rows).map(([id, , , isDecided]) => [id, isDecided])).toEqual([
      [1, false],
      [2, false],
      [3, true],
    ]);
  });

  it('are counted until they are completed, with the age of the oldest', () => {
    const home = unitWith(3, 2);
    expect(openSummary(home.plain, nowNs)).toEqual({ count: 2, ageNs: 10n * SECOND_NS });
    const complete = (farUnit: number) => {
      const items = [{ sequence: 1n, status: TransferStatus.created }];
      home.apply({ kind: 'complete', farUnit, items, balances: false });
    };
    complete(3);
    expect(openSummary(home.plain, nowNs)).toEqual({ count: 1, ageNs: 9n * SECOND_NS });
    // Timestamps may run ahead of a clock.
    expect(openSummary(home.plain, START_NS)).toEqual({ count: 1, ageNs: 0n });
    complete(2);
    expect(openSummary(home.plain, nowNs)).toEqual({ count: 0, ageNs: 0n });
  });

  it('that carry an expiry are as old as the expiry, not as the expired transfer', () => {
    const home = new UnitUnderTest(HOME, 0, { firstTimestamp: START_NS });
    home.initialise();
    const [debit, credit] = [accountIn(HOME, 0), accountIn(2, 0)];
    home.apply({ kind: 'accounts', events: [accountOf({ id: debit })], balances: false });
    const pending = transferOf({ id: 1n, debit, credit, flags: TransferFlag.pending, timeout: 60 });
    home.apply({ kind: 'transfers', events: [pending], balances: false });
    const items = [{ sequence: 1n, status: TransferStatus.created }];
    home.apply({ kind: 'complete', farUnit: 2, items, balances: false });
    home.advanceTo(START_NS + 100n * SECOND_NS);
    const due = home.plain.dueTimeouts(home.now, 1);
    home.apply({ kind: 'expire', timestamps: [u64At(due, 0)] });
    const later = START_NS + 103n * SECOND_NS;
    expect(openSummary(home.plain, later)).toEqual({ count: 1, ageNs: 3n * SECOND_NS });
  });

  it('that post all of a pending transfer, in a chain, show the reserved amount', () => {
    const home = unitWith();
    const [debit, credit, far] = [accountIn(HOME, 0), accountIn(HOME, 1), accountIn(2, 0)];
    home.apply({ kind: 'accounts', events: [accountOf({ id: credit })], balances: false });
    const { linked, pending, postPendingTransfer } = TransferFlag;
    const hold = transferOf({ id: 1n, debit, credit, amount: 7n, flags: pending });
    home.apply({ kind: 'transfers', events: [hold], balances: false });
    const all = { debit, credit, pendingId: 1n, amount: 2n ** 128n - 1n, ledger: 0, code: 0 };
    const events = [
      transferOf({ id: 2n, ...all, flags: linked | postPendingTransfer }),
      transferOf({ id: 3n, debit, credit: far, amount: 5n }),
    ];
    home.apply({ kind: 'transfers', events, balances: false, overUnits: true });
    const rows = listOpenCrossings(home.plain, [], nowNs, query(0n, 9));
    const amounts = [0, CROSSING_WORDS].map((at) => rows[at + TransferWord.amount]);
    expect(amounts).toEqual([7, 5]);
  });

  it("can't be requested without a limit", () => {
    expect(crossingsQueryProblem(query(0n, 1))).toBeNull();
    expect(crossingsQueryProblem(query(0n, 0))).toContain('limit is 0');
    expect(crossingsQueryProblem(query(0n, 8_191))).toContain('limit is 8191');
    expect(crossingsQueryProblem(new Uint32Array(3))).not.toBeNull();
  });
});
