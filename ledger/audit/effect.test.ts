import { expect, test } from 'vitest';
import { AUDIT_RECORD_WORDS, AuditRecordWord, RECORD_KIND } from '../audit-layout.ts';
import {
  RowKind,
  RowKindFlag,
  TRANSFER_ROW_WORDS,
  TransferFlag,
  TransferRowWord,
  TransferWord,
} from '../layout.ts';
import {
  clearsCredit,
  clearsDebit,
  hadReservation,
  isTransfer,
  resolvesPending,
} from '../row-kind.ts';
import { Effect, effectOf } from './effect.ts';

const kindWords = Object.values(RowKind).flatMap((leg) => [leg, leg | RowKindFlag.chained]);
const { pending, postPendingTransfer, voidPendingTransfer } = TransferFlag;
const { balancingDebit, balancingCredit, imported } = TransferFlag;
const flags = [0, pending, postPendingTransfer, voidPendingTransfer].flatMap((flag) =>
  [0, balancingCredit, balancingCredit | balancingDebit, imported].map((other) => flag | other),
);

function effect(kind: number, kindWord: number, flag: number): number {
  const record = new Uint32Array(AUDIT_RECORD_WORDS);
  record[AuditRecordWord.head] = 1 | (kind << 8);
  record[AuditRecordWord.rowKind] = kindWord;
  record[AuditRecordWord.body + TransferWord.codeAndFlags] = flag << 16;
  return effectOf(record);
}

test('clearing accounts and holds are those of the ledger machine', () => {
  for (const kindWord of kindWords) {
    for (const flag of flags) {
      const row = new Uint32Array(TRANSFER_ROW_WORDS);
      row[TransferRowWord.kind] = kindWord;
      row[TransferWord.codeAndFlags] = flag << 16;
      for (const kind of [RECORD_KIND.transfer, RECORD_KIND.remainder]) {
        const bits = effect(kind, kindWord, flag);
        expect((bits & Effect.clearsDebit) !== 0).toBe(clearsDebit(row));
        expect((bits & Effect.clearsCredit) !== 0).toBe(clearsCredit(row));
      }
      const { addsPending, takesPending, addsPosted } = Effect;
      if (!isTransfer(row) || resolvesPending(row)) continue;
      const bits =
        effect(RECORD_KIND.transfer, kindWord, flag) & (addsPending | takesPending | addsPosted);
      const adds = (flag & pending) === 0 ? addsPosted : addsPending;
      expect(bits).toBe(adds | (hadReservation(row) ? takesPending : 0));
    }
  }
});

test('records of other kinds move nothing', () => {
  const { transfer, remainder, ...others } = RECORD_KIND;
  expect(effect(transfer, 0, 0)).toBe(Effect.addsPosted);
  expect(effect(remainder, 0, 0)).toBe(Effect.takesPending);
  for (const kind of Object.values(others)) expect(effect(kind, 0, 0)).toBe(0);
});
