import type { Database, Statement } from 'better-sqlite3';
import { PENDING_ROW_WORDS, PendingRowWord, PendingState } from '../../../ledger/layout.ts';
import { filterRows } from '../../core/books/row.ts';
import { u64At } from '../../core/words.ts';
import { BooksCorruption } from '../file/checksums/corruption-error.ts';
import { tableOf } from '../file/checksums/tables.ts';
import {
  chunks,
  NUMBER_WORDS,
  numberAt,
  putNumber,
  slice,
  u32Column,
  u64Column,
} from '../file/columns.ts';
import { NUMBERS } from '../file/connection.ts';
import { crc32OfWords } from '../file/crc32.ts';

const VALUES = `${numberAt('timestamps')}, ${numberAt('states')}, ${numberAt('deadlines')},
  ${numberAt('resolved')}, ${numberAt('crcs')}`;

const BOOK = `INSERT INTO pending_row (timestamp, state, deadline, resolved, crc)
  SELECT ${VALUES} FROM temp.numbers WHERE i < :count`;

/**
 * Bulk SQL that resolves pending transfers. It skips a row that is missing, is already resolved or
 * has another deadline, which the caller detects by the count of changes.
 */
const RESOLVE = `INSERT INTO pending_row (timestamp, state, deadline, resolved, crc)
  SELECT ${VALUES} FROM temp.numbers
  CROSS JOIN pending_row AS known ON known.timestamp = ${numberAt('timestamps')}
  WHERE i < :count
  ON CONFLICT (timestamp) DO UPDATE
    SET state = excluded.state, resolved = excluded.resolved, crc = excluded.crc
    WHERE pending_row.state = ${PendingState.pending} AND pending_row.deadline = excluded.deadline`;

/** Writes the states of pending transfers to the table pending_row, in bulk. */
export class BulkPending {
  readonly #book: Statement;
  readonly #resolve: Statement;

  constructor(database: Database) {
    this.#book = database.prepare(BOOK);
    this.#resolve = database.prepare(RESOLVE);
  }

  /**
   * Stores one commit's state changes of pending transfers: first all new ones, then all posts,
   * voids and expiries. That order is safe because a transfer is pending before it is resolved.
   */
  putPendings(rows: Uint32Array): void {
    const isBooked = (at: number) => rows[at + PendingRowWord.state] === PendingState.pending;
    const isResolved = (at: number) => !isBooked(at);
    put(this.#book, filterRows(rows, PENDING_ROW_WORDS, isBooked));
    put(this.#resolve, filterRows(rows, PENDING_ROW_WORDS, isResolved));
  }

  /**
   * Inserts the states of pending transfers, resolved or not, as a snapshot carries them. None of
   * them may be stored yet.
   */
  insertPendings(rows: Uint32Array): void {
    put(this.#book, rows);
  }
}

function put(statement: Statement, all: Uint32Array): void {
  for (const [from, count] of chunks(all.length / PENDING_ROW_WORDS, NUMBERS)) {
    const rows = slice(all, PENDING_ROW_WORDS, from, count);
    const { changes } = statement.run({
      timestamps: u64Column(rows, PENDING_ROW_WORDS, PendingRowWord.timestamp),
      states: u32Column(rows, PENDING_ROW_WORDS, PendingRowWord.state),
      deadlines: u64Column(rows, PENDING_ROW_WORDS, PendingRowWord.deadline),
      resolved: u64Column(rows, PENDING_ROW_WORDS, PendingRowWord.resolved),
      crcs: trackRows(statement.database, rows),
      count,
    });
    if (changes !== count)
      throw new BooksCorruption(
        statement.database.name,
        'pending_row',
        'a pending transfer is unknown, or resolved twice',
      );
  }
}

/**
 * Records the states of pending transfers in the Merkle trees that verify their table and its index
 * of unresolved ones. Returns their CRC-32s as a blob for a bulk INSERT.
 */
function trackRows(database: Database, rows: Uint32Array): Uint32Array {
  const all = tableOf(database, 'pending_row');
  const unresolved = tableOf(database, 'pending_unresolved');
  const column = new Uint32Array((rows.length / PENDING_ROW_WORDS) * NUMBER_WORDS);
  for (let at = 0; at < rows.length; at += PENDING_ROW_WORDS) {
    const state = rows[at + PendingRowWord.state]!;
    const crc = crc32OfWords(rows, at, PENDING_ROW_WORDS);
    const row = [
      u64At(rows, at + PendingRowWord.timestamp),
      state,
      u64At(rows, at + PendingRowWord.deadline),
      u64At(rows, at + PendingRowWord.resolved),
      crc,
    ];
    all.track(...row);
    if (state === PendingState.pending) unresolved.track(...row);
    else unresolved.untrack({ start: row, end: row });
    putNumber(column, at / PENDING_ROW_WORDS, crc, 0);
  }
  return column;
}
