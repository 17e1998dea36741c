import type { Database, Statement } from 'better-sqlite3';
import { TRANSFER_ROW_WORDS, TransferRowWord, WORD_BYTES } from '../../../../ledger/layout.ts';
import { addSums } from '../../../core/books/sum.ts';
import { u64At } from '../../../core/words.ts';
import { chunks, numberAt, slice, u64Column } from '../file/columns.ts';
import { crc32OfWords } from '../file/crc32.ts';
import { isCompact } from '../file/schema.ts';
import { shortenRow, WHOLE_ROW_BYTES } from '../file/stored-row.ts';
import { nextRowCrc } from './row-crcs.ts';

/** A statement takes so many rows, which stay in the processor's cache while SQLite copies them. */
const STATEMENT_ROWS = 512;
/** A shorter run saves less than its own statement costs. */
const RUN_ROWS_MIN = 32;

const ROW_BYTES = TRANSFER_ROW_WORDS * WORD_BYTES;
const { crc, rowTimestamp } = TransferRowWord;

/** A length counts words, so that it is one character of ASCII. */
const INSERT = `INSERT OR FAIL INTO transfer_row (timestamp, row)
  SELECT ${numberAt('timestamps')},
    substr(:rows, i * ${ROW_BYTES} + 1, unicode(substr(:lengths, i + 1, 1)) * ${WORD_BYTES})
  FROM temp.numbers WHERE i < :count`;

/** A row without a key gets the one after the greatest, and SQLite needs no search to place it. */
const APPEND = `INSERT OR FAIL INTO transfer_row (row)
  SELECT substr(:rows, i * ${ROW_BYTES} + 1, :bytes)
  FROM temp.numbers WHERE i < :count`;

/** The rows of one statement are given their stored form here, each in the room of a whole one. */
const stored = new Uint32Array(STATEMENT_ROWS * TRANSFER_ROW_WORDS);
const lengths = new Uint8Array(STATEMENT_ROWS);

/**
 * Writes the rows of transfers. The caller must roll back after an error: with
 * OR FAIL SQLite keeps no copies of pages by which to undo a single statement.
 */
export class BulkTransfers {
  readonly #insert: Statement;
  readonly #append: Statement;

  constructor(database: Database) {
    this.#insert = database.prepare(INSERT);
    this.#append = database.prepare(APPEND).safeIntegers();
  }

  /** The rows must be newer than all in the books. Gives the sum of their CRC-32s. */
  insert(rows: Uint32Array, format: number): number {
    let sum = 0;
    for (const [from, count] of chunks(rows.length / TRANSFER_ROW_WORDS, STATEMENT_ROWS)) {
      sum = addSums(sum, store(slice(rows, TRANSFER_ROW_WORDS, from, count), isCompact(format)));
      this.#insertStored(count);
    }
    return sum;
  }

  /** The rows of a batch mostly form a run, of which only the first needs to be told its key. */
  #insertStored(count: number): void {
    let written = 0;
    for (let start = 0; start < count; ) {
      let end = start + 1;
      while (end < count && continuesRun(end)) end += 1;
      if (end - start >= RUN_ROWS_MIN) {
        this.#insertWithKeys(written, start + 1 - written);
        this.#appendToRun(start + 1, end - start - 1);
        written = end;
      }
      start = end;
    }
    if (written < count) this.#insertWithKeys(written, count - written);
  }

  #insertWithKeys(from: number, count: number): void {
    const rows = slice(stored, TRANSFER_ROW_WORDS, from, count);
    const timestamps = u64Column(rows, TRANSFER_ROW_WORDS, rowTimestamp);
    this.#insert.run({ timestamps, rows, lengths: lengths.subarray(from), count });
  }

  #appendToRun(from: number, count: number): void {
    const rows = slice(stored, TRANSFER_ROW_WORDS, from, count);
    const bytes = lengths[from]! * WORD_BYTES;
    const { lastInsertRowid } = this.#append.run({ rows, bytes, count });
    const last = u64At(rows, rows.length - TRANSFER_ROW_WORDS + rowTimestamp);
    if (lastInsertRowid !== last) throw new Error(`row ${last} does not follow those in the books`);
  }
}

/** Fills `stored` and `lengths` with these rows, and gives the sum of their CRC-32s. */
function store(rows: Uint32Array, mayShorten: boolean): number {
  stored.set(rows);
  let sum = 0;
  let rowCrc = crc32OfWords(rows, 0, crc) | 0;
  for (let row = 0, at = 0; at < rows.length; row++, at += TRANSFER_ROW_WORDS) {
    if (row > 0) rowCrc = nextRowCrc(rowCrc, rows, at);
    stored[at + crc] = rowCrc;
    sum += stored[at + crc]!;
    lengths[row] = (mayShorten ? shortenRow(stored, at) : WHOLE_ROW_BYTES) / WORD_BYTES;
  }
  return sum;
}

/** Rows of a run have one length, and timestamps that count up by one without a carry. */
function continuesRun(row: number): boolean {
  const at = row * TRANSFER_ROW_WORDS + rowTimestamp;
  const before = at - TRANSFER_ROW_WORDS;
  return (
    lengths[row] === lengths[row - 1] &&
    stored[at] === stored[before]! + 1 &&
    stored[at + 1] === stored[before + 1]
  );
}
