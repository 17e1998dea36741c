import type { Database } from 'better-sqlite3';
import { REQUESTED_ROW_WORDS, RequestedRowWord, WORD_BYTES } from '../../../ledger/layout.ts';
import { concat } from '../../core/words.ts';
import type { CheckedFile } from './checked-file.ts';
import { chunks, NUMBER_BYTES, numberAt, slice, u64Column, u64Of } from './columns.ts';
import { NUMBERS } from './connection.ts';
import { prepared } from './prepared.ts';
import { appendCrc, stripCrc } from './with-crc.ts';

// requested_row has the amounts that were requested where others were booked.

const TABLE = 'requested_row';
const NUMBER_WORDS = NUMBER_BYTES / WORD_BYTES;
const STORED_BYTES = (REQUESTED_ROW_WORDS + 1) * WORD_BYTES;
const AMOUNT_AT = RequestedRowWord.amount * WORD_BYTES;

const INSERT = `INSERT INTO ${TABLE} (timestamp, amount) SELECT ${numberAt('timestamps')},
    substr(:rows, i * ${STORED_BYTES} + 1 + ${AMOUNT_AT}, ${STORED_BYTES - AMOUNT_AT})
  FROM temp.numbers WHERE i < :count`;
const BETWEEN = `SELECT timestamp & 0xffffffff, timestamp >> 32, amount FROM ${TABLE}
  WHERE timestamp > ? AND timestamp <= ? ORDER BY timestamp LIMIT +?`;
const AT = `SELECT timestamp & 0xffffffff, timestamp >> 32, amount, i FROM temp.numbers
  CROSS JOIN ${TABLE} ON timestamp = ${numberAt('timestamps')} WHERE i < :count`;

type Columns = [lo: number, hi: number, amount: Uint8Array, i?: number];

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
}

/** Gives REQUESTED rows in time order. A negative limit is none. */
export function requestedBetween(
  file: CheckedFile,
  after: bigint,
  through: bigint,
  limit: number,
): Uint32Array {
  const read = () => prepared(file.database, BETWEEN).raw().all(after, through, limit) as Columns[];
  return concat(file.reading(TABLE, read).map((columns) => rowOf(file, columns)));
}

/** Gives a REQUESTED row or null for each timestamp. */
export function requestedAt(file: CheckedFile, timestamps: Uint32Array): (Uint32Array | null)[] {
  const rows: (Uint32Array | null)[] = new Array(timestamps.length / 2).fill(null);
  const column = u64Column(timestamps, 2, 0);
  for (const [from, count] of chunks(rows.length, NUMBERS)) {
    const bound = { timestamps: slice(column, NUMBER_WORDS, from, count), count };
    const read = () => prepared(file.database, AT).raw().all(bound) as Columns[];
    for (const found of file.reading(TABLE, read)) rows[from + found[3]!] = rowOf(file, found);
  }
  return rows;
}

function rowOf(file: CheckedFile, [lo, hi, amount]: Columns): Uint32Array {
  const stored = new Uint8Array(STORED_BYTES);
  new Uint32Array(stored.buffer).set([lo, hi], RequestedRowWord.timestamp);
  const fits = amount.byteLength === STORED_BYTES - AMOUNT_AT;
  if (fits) stored.set(amount, AMOUNT_AT);
  const row = fits ? stripCrc(stored, REQUESTED_ROW_WORDS) : null;
  if (row === null) throw file.damage(TABLE, `row ${u64Of(lo, hi)} fails its CRC-32`);
  return row;
}
