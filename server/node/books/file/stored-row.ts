import type { Database } from 'better-sqlite3';
import { TRANSFER_ROW_STORED_WORDS, TransferWord, WORD_BYTES } from '../../../../ledger/layout.ts';

// A transfer's row is stored whole or short, and its length tells which. A short row leaves out a
// gap in which most transfers have only zeros: the upper half of the amount, the pending id, the
// user data and the timeout. The CRC-32 is that of the whole row in both forms.

export const GAP_WORD = TransferWord.amount + 2;
export const GAP_END_WORD = TransferWord.ledger;
const GAP_WORDS = GAP_END_WORD - GAP_WORD;

export const WHOLE_ROW_BYTES = TRANSFER_ROW_STORED_WORDS * WORD_BYTES;
export const SHORT_ROW_BYTES = WHOLE_ROW_BYTES - GAP_WORDS * WORD_BYTES;

/** Makes the whole row at `at` short where it lies, if it can be. Gives its length in bytes. */
export function shortenRow(rows: Uint32Array, at: number): number {
  let bits = 0;
  for (let word = GAP_WORD; word < GAP_END_WORD; word++) bits |= rows[at + word]!;
  if (bits !== 0) return WHOLE_ROW_BYTES;
  for (let word = GAP_END_WORD; word < TRANSFER_ROW_STORED_WORDS; word++) {
    rows[at + word - GAP_WORDS] = rows[at + word]!;
  }
  return SHORT_ROW_BYTES;
}

const WHOLE_ROWS = `CREATE TEMP VIEW transfer_row AS
  SELECT timestamp, CASE length(row) WHEN ${SHORT_ROW_BYTES}
    THEN CAST(concat(substr(row, 1, ${GAP_WORD * WORD_BYTES}), zeroblob(${GAP_WORDS * WORD_BYTES}),
      substr(row, ${GAP_WORD * WORD_BYTES + 1})) AS BLOB)
    ELSE row END AS row
  FROM main.transfer_row`;

/**
 * Lets a connection that only reads see every row whole, so that no reader knows of two forms. A
 * temporary view takes the name of the table, and the file stays as it is.
 */
export function showWholeRows(database: Database): void {
  database.exec(WHOLE_ROWS);
}
