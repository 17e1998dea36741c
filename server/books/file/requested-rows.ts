import type { Database } from 'better-sqlite3';
import { REQUESTED_ROW_WORDS, RequestedRowWord, WORD_BYTES } from '../../../ledger/layout.ts';
import { concat, u64At } from '../../core/words.ts';
import type { CheckedFile } from './checked-file.ts';
import { prepared } from './checksums/prepared.ts';
import { tableOf, tablesOf } from './checksums/tables.ts';
import { chunks, NUMBER_WORDS, numberAt, slice, u64Column } from './columns.ts';
import { NUMBERS } from './connection.ts';
import { appendCrc, stripCrc } from './with-crc.ts';

// The table requested_row stores the requested amount of each transfer that booked a different one,
// such as a balancing transfer.

const TABLE = 'requested_row';
const STORED_BYTES = (REQUESTED_ROW_WORDS + 1) * WORD_BYTES;
const AMOUNT_AT = RequestedRowWord.amount * WORD_BYTES;

const INSERT = `INSERT INTO ${TABLE} (timestamp, amount) SELECT ${numberAt('timestamps')},
    substr(:rows, i * ${STORED_BYTES} + 1 + ${AMOUNT_AT}, ${STORED_BYTES - AMOUNT_AT})
  FROM temp.numbers WHERE i < :count`;

type Columns = [timestamp: bigint, amount: Buffer];

export function insertRequested(database: Database, rows: Uint32Array): void {
  const timestamps = u64Column(rows, REQUESTED_ROW_WORDS, RequestedRowWord.timestamp);
  const withCrc = appendCrc(rows, REQUESTED_ROW_WORDS);
  for (const [from, count] of chunks(rows.length / REQUESTED_ROW_WORDS, NUMBERS)) {
    prepared(database, INSERT).run({
      timestamps: slice(timestamps, NUMBER_WORDS, from, count),
      rows: slice(withCrc, REQUESTED_ROW_WORDS + 1, from, count),
      count,
    });
  }
  const table = tableOf(database, TABLE);
  const { timestamp, amount } = RequestedRowWord;
  for (let at = 0; at < withCrc.length; at += REQUESTED_ROW_WORDS + 1)
    table.trackWords(
      u64At(withCrc, at + timestamp),
      withCrc,
      at + amount,
      REQUESTED_ROW_WORDS + 1 - amount,
    );
}

/**
 * Returns up to `limit` records of the amount that a transfer requested, for booking times in
 * (`after`, `through`], ascending. Only transfers that booked a different amount have such a
 * record.
 */
export function requestedBetween(
  file: CheckedFile,
  after: bigint,
  through: bigint,
  limit = Number.POSITIVE_INFINITY,
): Uint32Array {
  const read = () =>
    tableOf(file.database, TABLE).rows<Columns>({ after: [after], end: [through], limit });
  return concat(file.reading(TABLE, read).map((columns) => rowOf(file, columns)));
}

/**
 * For each booking time in `timestamps` (2 words each), returns the record of the amount that the
 * transfer requested, or null if it booked exactly that amount.
 */
export function requestedAt(file: CheckedFile, timestamps: Uint32Array): (Uint32Array | null)[] {
  const at = (_: unknown, i: number): Uint32Array | null => {
    const found = tableOf(file.database, TABLE).get<Columns>(u64At(timestamps, 2 * i));
    return found === undefined ? null : rowOf(file, found);
  };
  const read = () => Array.from({ length: timestamps.length / 2 }, at);
  return file.reading(TABLE, () => tablesOf(file.database).atomically(read));
}

function rowOf(file: CheckedFile, [timestamp, amount]: Columns): Uint32Array {
  const stored = Buffer.alloc(STORED_BYTES);
  stored.writeBigInt64LE(timestamp, RequestedRowWord.timestamp * WORD_BYTES);
  const fits = amount.byteLength === STORED_BYTES - AMOUNT_AT;
  if (fits) stored.set(amount, AMOUNT_AT);
  const row = fits ? stripCrc(stored, REQUESTED_ROW_WORDS) : null;
  if (row === null) throw file.corrupt(TABLE, `row ${timestamp} fails its CRC-32`);
  return row;
}
