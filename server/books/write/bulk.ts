import type { Database, Statement } from 'better-sqlite3';
import {
  ACCOUNT_ROW_WORDS,
  AccountRowWord,
  EVENT_ROW_WORDS,
  EventRowWord,
  WORD_BYTES,
} from '../../../ledger/layout.ts';
import { addSums } from '../../core/books/sum.ts';
import { safeIntegerAt, u64At } from '../../core/words.ts';
import { BooksDamage } from '../file/checksums/damage.ts';
import { tableOf } from '../file/checksums/tables.ts';
import {
  chunks,
  ID_BYTES,
  idAt,
  NUMBER_BYTES,
  numberAt,
  putId,
  slice,
  u32Column,
} from '../file/columns.ts';
import { NUMBERS } from '../file/connection.ts';
import { crc32OfWords } from '../file/crc32.ts';
import { isAskedErasure } from '../file/note-tables.ts';
import { appendCrc } from '../file/with-crc.ts';

const ACCOUNT_BYTES = ACCOUNT_ROW_WORDS * WORD_BYTES;
const STORED_EVENT_BYTES = (EVENT_ROW_WORDS + 1) * WORD_BYTES;
const ID_WORDS = ID_BYTES / WORD_BYTES;
const NUMBER_WORDS = NUMBER_BYTES / WORD_BYTES;

/**
 * An account keeps its id and its handle for ever. The update changes no row that says otherwise,
 * and the count of changes then tells the caller.
 */
const PUT_ACCOUNTS = `INSERT OR FAIL INTO account_row (rowid, id, row)
  SELECT ${numberAt('numbers')} + 1, ${idAt('ids')}, substr(:rows, i * ${ACCOUNT_BYTES} + 1, ${ACCOUNT_BYTES})
  FROM temp.numbers WHERE i < :count
  ON CONFLICT (rowid) DO UPDATE SET row = excluded.row WHERE id = excluded.id`;

/** Events are numbered without a gap, so the number of the first gives those of the others. */
const INSERT_EVENTS = `INSERT OR FAIL INTO event (sequence, row)
  SELECT :first + i, substr(:rows, i * ${STORED_EVENT_BYTES} + 1, ${STORED_EVENT_BYTES})
  FROM temp.numbers WHERE i < :count`;

/**
 * Writes the tables that take many rows in a commit: each statement splits one blob into thousands
 * of rows. The caller must roll back after an error, for a statement may have been half done.
 */
export class BulkTables {
  readonly #database: Database;
  readonly #accounts: Statement;
  readonly #events: Statement;

  constructor(database: Database) {
    this.#database = database;
    this.#accounts = database.prepare(PUT_ACCOUNTS);
    this.#events = database.prepare(INSERT_EVENTS);
  }

  /**
   * Overwrites each handle in the given rows by the row's CRC-32, for the key of the table is the
   * handle already.
   */
  putAccounts(rows: Uint32Array): void {
    const total = rows.length / ACCOUNT_ROW_WORDS;
    const handles = u32Column(rows, ACCOUNT_ROW_WORDS, AccountRowWord.handle);
    const ids = new Uint32Array(total * ID_WORDS);
    const table = tableOf(this.#database, 'account_row');
    for (let row = 0; row < total; row++) {
      const at = row * ACCOUNT_ROW_WORDS;
      const rowid = rows[at + AccountRowWord.handle]! + 1;
      putId(ids, row, rows, at);
      rows[at + AccountRowWord.handle] = crc32OfWords(rows, at, ACCOUNT_ROW_WORDS);
      table.listWords(rowid, rows, at, ACCOUNT_ROW_WORDS);
    }
    for (const [from, count] of chunks(total, NUMBERS)) {
      const { changes } = this.#accounts.run({
        ids: slice(ids, ID_WORDS, from, count),
        numbers: slice(handles, NUMBER_WORDS, from, count),
        rows: slice(rows, ACCOUNT_ROW_WORDS, from, count),
        count,
      });
      if (changes !== count)
        throw new BooksDamage(this.#database.name, 'account_row', 'an account changed its id');
    }
  }

  /** Gives the sum of their CRC-32s, as `eventsSum` does. */
  insertEvents(rows: Uint32Array): number {
    const withCrc = appendCrc(rows, EVENT_ROW_WORDS);
    for (const [from, count] of chunks(rows.length / EVENT_ROW_WORDS, NUMBERS)) {
      const first = u64At(rows, from * EVENT_ROW_WORDS + EventRowWord.sequence);
      this.#events.run({ first, rows: slice(withCrc, EVENT_ROW_WORDS + 1, from, count), count });
    }
    const events = tableOf(this.#database, 'event');
    const erasures = tableOf(this.#database, 'event_erasure');
    let sum = 0;
    for (let at = 0; at < withCrc.length; at += EVENT_ROW_WORDS + 1) {
      const sequence = safeIntegerAt(withCrc, at + EventRowWord.sequence);
      events.listWords(sequence, withCrc, at, EVENT_ROW_WORDS + 1);
      if (isAskedErasure(withCrc, at))
        erasures.listWords(sequence, withCrc, at, EVENT_ROW_WORDS + 1);
      sum = addSums(sum, withCrc[at + EVENT_ROW_WORDS]!);
    }
    return sum;
  }
}
