import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { RECORD_WORDS, TransferFlag, TransferWord } from '../../../ledger/layout.ts';
import { markRelated, SharedId } from './related-events.ts';

type Transfer = readonly [id: number, debit: number, credit: number, flags?: number];

function marksOf(transfers: readonly Transfer[], first = 0, limb = 0): number[] {
  const records = new Uint32Array(transfers.length * RECORD_WORDS);
  for (const [i, [id, debit, credit, flags = 0]] of transfers.entries()) {
    const at = i * RECORD_WORDS;
    records[at + TransferWord.id + limb] = id;
    records[at + TransferWord.debitAccountId + limb] = debit;
    records[at + TransferWord.creditAccountId + limb] = credit;
    records[at + TransferWord.codeAndFlags] = flags << 16;
  }
  const marks = new Int32Array(transfers.length - first);
  const marked = markRelated(records, first, marks, (count) => new Int32Array(count));
  expect(marked).toBe(marks.filter(Boolean).length);
  return [...marks];
}

describe('related events', () => {
  it('include all that share an id or an account', async () => {
    const transfer = fc.tuple(fc.nat(60), fc.nat(100), fc.nat(100));
    const transfers = fc.array(transfer, { minLength: 4, maxLength: 20 });
    await fc.assert(
      fc.property(transfers, fc.nat(2), (all, first) => {
        const marks = marksOf(all, first);
        const round = all.slice(first);
        for (const [i, [id, debit, credit]] of round.entries()) {
          const others = round.filter((_, k) => k !== i);
          const accounts = others.flatMap(([, ...both]) => both);
          const shared =
            (others.some(([otherId]) => otherId === id) ? SharedId.id : 0) |
            (accounts.includes(debit) ? SharedId.debit : 0) |
            (accounts.includes(credit) ? SharedId.credit : 0);
          expect(marks[i]! & shared).toBe(shared);
        }
      }),
      { seed: 1 },
    );
  });

  it.each([0, 1, 2, 3])('are few among ids that differ in word %d alone', (limb) => {
    const all = Array.from({ length: 2_000 }, (_, i): Transfer => [1e9 + i, 2 * i, 2 * i + 1]);
    expect(marksOf(all, 0, limb).filter(Boolean).length).toBeLessThan(all.length / 5);
  });

  it('are all if one posts or voids', () => {
    for (const flags of [TransferFlag.postPendingTransfer, TransferFlag.voidPendingTransfer]) {
      expect(
        marksOf([
          [1, 11, 12],
          [2, 0, 0, flags],
          [3, 15, 16],
        ]),
      ).toEqual([SharedId.all, SharedId.all, SharedId.all]);
    }
  });
});
