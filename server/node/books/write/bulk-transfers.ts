import type { Database, Statement } from 'better-sqlite3';
import {
  TRANSFER_ROW_STORED_WORDS,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
  WORD_BYTES,
} from '../../../../ledger/layout.ts';
import { hasOwnId } from '../../../core/books/row.ts';
import { addSums } from '../../../core/books/sum.ts';
import { u64At } from '../../../core/words.ts';
import {
  chunks,
  ID_BYTES,
  idAt,
  idOrder,
  NUMBER_BYTES,
  numberAt,
  putId,
  putNumber,
  slice,
  u64Column,
} from '../file/columns.ts';
import { crc32OfWords } from '../file/crc32.ts';

/** A statement takes so many rows, which stay in the processor's cache while SQLite copies them. */
const STATEMENT_ROWS = 512;
/** A shorter run saves less than its own statement costs. */
const RUN_ROWS_MIN = 16;

const ROW_BYTES = TRANSFER_ROW_WORDS * WORD_BYTES;
const STORED_BYTES = TRANSFER_ROW_STORED_WORDS * WORD_BYTES;
const { crc, rowTimestamp } = TransferRowWord;

const INSERT = `INSERT OR FAIL INTO transfer_row (timestamp, row)
  SELECT ${numberAt('timestamps')}, substr(:rows, i * ${ROW_BYTES} + 1, ${STORED_BYTES})
  FROM temp.numbers WHERE i < :count`;

/** A row without a key gets the one after the greatest, and SQLite needs no search to place it. */
const APPEND = `INSERT OR FAIL INTO transfer_row (row)
  SELECT substr(:rows, i * ${ROW_BYTES} + 1, ${STORED_BYTES})
  FROM temp.numbers WHERE i < :count`;

const INSERT_IDS = `INSERT OR FAIL INTO transfer_id (id, timestamp, burnt)
  SELECT ${idAt('ids')}, ${numberAt('timestamps')}, 0 FROM temp.numbers WHERE i < :count`;

/**
 * Writes the rows of transfers and their ids. The caller must roll back after an error: with
 * OR FAIL SQLite keeps no copies of pages by which to undo a single statement.
 */
export class BulkTransfers {
  readonly #insert: Statement;
  readonly #append: Statement;
  readonly #ids: Statement;

  constructor(database: Database) {
    this.#insert = database.prepare(INSERT);
    this.#append = database.prepare(APPEND).safeIntegers();
    this.#ids = database.prepare(INSERT_IDS);
  }

  /**
   * The rows must be newer than all in the books. Writes each row's CRC-32 into the given rows, and
   * gives the sum of these checksums.
   */
  insert(all: Uint32Array): number {
    let sum = 0;
    for (const [from, count] of chunks(all.length / TRANSFER_ROW_WORDS, STATEMENT_ROWS)) {
      const rows = slice(all, TRANSFER_ROW_WORDS, from, count);
      sum = addSums(sum, putChecksums(rows));
      this.#insertRows(rows);
    }
    this.#insertIds(all);
    return sum;
  }

  /** The rows of a batch form a run: their timestamps count up by one, so only the first is told. */
  #insertRows(rows: Uint32Array): void {
    let written = 0;
    for (let start = 0; start < rows.length; ) {
      const end = endOfRun(rows, start);
      if (end - start >= RUN_ROWS_MIN * TRANSFER_ROW_WORDS) {
        const second = start + TRANSFER_ROW_WORDS;
        this.#insertWithKeys(rows.subarray(written, second));
        this.#appendToRun(rows.subarray(second, end));
        written = end;
      }
      start = end;
    }
    if (written < rows.length) this.#insertWithKeys(rows.subarray(written));
  }

  #insertWithKeys(rows: Uint32Array): void {
    const timestamps = u64Column(rows, TRANSFER_ROW_WORDS, rowTimestamp);
    this.#insert.run({ timestamps, rows, count: rows.length / TRANSFER_ROW_WORDS });
  }

  #appendToRun(rows: Uint32Array): void {
    const { lastInsertRowid } = this.#append.run({ rows, count: rows.length / TRANSFER_ROW_WORDS });
    const last = u64At(rows, rows.length - TRANSFER_ROW_WORDS + rowTimestamp);
    if (lastInsertRowid !== last) throw new Error(`row ${last} does not follow those in the books`);
  }

  /** Only transfers can be found by id, so other rows get no entry. */
  #insertIds(rows: Uint32Array): void {
    const order = idOrder(rows, TRANSFER_ROW_WORDS, rows.length / TRANSFER_ROW_WORDS);
    const ids = new Uint32Array((STATEMENT_ROWS * ID_BYTES) / WORD_BYTES);
    const timestamps = new Uint32Array((STATEMENT_ROWS * NUMBER_BYTES) / WORD_BYTES);
    for (const [from, total] of chunks(order.length, STATEMENT_ROWS)) {
      let count = 0;
      for (let i = from; i < from + total; i++) {
        const at = order[i]! * TRANSFER_ROW_WORDS;
        if (!hasOwnId(rows, at)) continue;
        putId(ids, count, rows, at);
        putNumber(timestamps, count, rows[at + rowTimestamp]!, rows[at + rowTimestamp + 1]!);
        count += 1;
      }
      this.#ids.run({ ids, timestamps, count });
    }
  }
}

function putChecksums(rows: Uint32Array): number {
  let sum = 0;
  for (let at = 0; at < rows.length; at += TRANSFER_ROW_WORDS) {
    rows[at + crc] = crc32OfWords(rows, at, crc);
    sum += rows[at + crc]!;
  }
  return sum;
}

/** Gives the offset after the run that begins at `start`. A carry into the high word ends it too. */
function endOfRun(rows: Uint32Array, start: number): number {
  const hi = rows[start + rowTimestamp + 1];
  let lo = rows[start + rowTimestamp]!;
  for (let at = start + TRANSFER_ROW_WORDS; at < rows.length; at += TRANSFER_ROW_WORDS) {
    lo += 1;
    if (rows[at + rowTimestamp] !== lo || rows[at + rowTimestamp + 1] !== hi) return at;
  }
  return rows.length;
}
