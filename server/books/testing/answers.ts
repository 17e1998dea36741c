import {
  ACCOUNT_ROW_WORDS,
  RowKind,
  TransferRowWord,
  TransferWord,
} from '../../../ledger/layout.ts';
import { rowKindOf } from '../../../ledger/row-kind.ts';
import { toBigInt } from '../../../ledger/u128.ts';
import { concat, u64At } from '../../core/words.ts';
import type { BooksReader } from '../read/reader.ts';

const EVER = { fromTimestamp: 0n, toTimestamp: 2n ** 64n - 1n, limit: 99_999, reversed: false };

/** Gives the answers to all kinds of reads that use an index or an account, as text. */
export function answersOf(reader: BooksReader): Record<string, string> {
  const rows = reader.scan({ ...EVER, source: { kind: 'all' } });
  const times = rows
    .map((row) => u64At(row, TransferRowWord.rowTimestamp))
    .filter((time, i) => i % 37 === 0 && time > reader.archive.row);
  const image = reader.image();
  const accounts = concat([...image.accounts]);
  const ids = reader.idsAfter(null, 99_999);
  const withUserData = (bits: 32 | 64 | 128, word: number) =>
    rows.slice(-60).map((row, i) => {
      const value = toBigInt(row, word, bits / 32);
      if (value === 0n) return [];
      const source = { kind: 'userData', bits, value } as const;
      const found = reader.scan({ ...EVER, source, reversed: i % 2 === 0 });
      // The callers of a scan list a crossing in its home unit alone.
      return found.filter((one) => rowKindOf(one) !== RowKind.creditSide);
    });
  const history = Array.from({ length: Math.min(9, image.accountCount) }, (_, handle) =>
    times.flatMap((time) => [
      Object.values(reader.balancesAt(handle, time) ?? {}),
      [0, 30, 130].map((count) =>
        reader.historyTimestamp(accounts.subarray(handle * ACCOUNT_ROW_WORDS), time, count),
      ),
    ]),
  );
  const answers = {
    rows,
    accounts,
    ids: [ids, reader.idsAfter(ids.slice(40, 44), 70), image.maxTransferId],
    lookUp: reader.lookUp(ids),
    userData: [
      withUserData(128, TransferWord.userData128),
      withUserData(64, TransferWord.userData64),
      withUserData(32, TransferWord.userData32),
    ],
    history,
    notes: [reader.notes.between(0, 2 ** 40, 99_999), reader.notes.erasuresAfter(0, 99)],
  };
  return Object.fromEntries(Object.entries(answers).map(([name, all]) => [name, String(all)]));
}
