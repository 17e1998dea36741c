import type { Database, Statement } from 'better-sqlite3';
import { RECORD_KIND } from '../../../ledger/audit-layout.ts';
import {
  ACCOUNT_ROW_WORDS,
  AccountRowWord,
  EVENT_ROW_WORDS,
  EventRowWord,
  SEAL_ROW_WORDS,
  SealRowWord,
  WORD_BYTES,
} from '../../../ledger/layout.ts';
import { copyWords, WordBuffer } from '../../../ledger/words.ts';
import { addSums } from '../../core/books/sum.ts';
import { safeIntegerAt, u64At } from '../../core/words.ts';
import { BooksCorruption } from '../file/checksums/corruption-error.ts';
import { tableOf } from '../file/checksums/tables.ts';
import {
  chunks,
  ID_BYTES,
  idAt,
  idColumn,
  NUMBER_WORDS,
  numberAt,
  slice,
  u32Column,
  u64Column,
} from '../file/columns.ts';
import { NUMBERS } from '../file/connection.ts';
import { crc32OfWords } from '../file/crc32.ts';
import { isRequestedErasure } from '../file/note-tables.ts';
import { appendCrc } from '../file/with-crc.ts';

const ACCOUNT_BYTES = ACCOUNT_ROW_WORDS * WORD_BYTES;
const STORED_EVENT_WORDS = EVENT_ROW_WORDS + 1;
const STORED_EVENT_BYTES = STORED_EVENT_WORDS * WORD_BYTES;
const ID_WORDS = ID_BYTES / WORD_BYTES;

/**
 * Bulk SQL that inserts or overwrites accounts, keyed by their index within the unit. The id at an
 * index never changes, so it skips a row whose stored id differs, which the caller detects by the
 * count of changes.
 */
const PUT_ACCOUNTS = `INSERT OR FAIL INTO account_row (rowid, id, row)
  SELECT ${numberAt('numbers')} + 1, ${idAt('ids')}, substr(:rows, i * ${ACCOUNT_BYTES} + 1, ${ACCOUNT_BYTES})
  FROM temp.numbers WHERE i < :count
  ON CONFLICT (rowid) DO UPDATE SET row = excluded.row WHERE id = excluded.id`;

const INSERT_EVENTS = `INSERT OR FAIL INTO event (sequence, row)
  SELECT ${numberAt('sequences')}, substr(:rows, i * ${STORED_EVENT_BYTES} + 1, ${STORED_EVENT_BYTES})
  FROM temp.numbers WHERE i < :count`;

/**
 * Writes accounts and audit events in bulk: each statement splits one blob into up to NUMBERS rows.
 * The caller must roll back after an error, because a statement may be half done.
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
   * Inserts or overwrites account rows. It modifies `rows`: the account's index within the unit
   * (handle) is replaced by the row's CRC-32, because the table's key already encodes that index.
   */
  putAccounts(rows: Uint32Array): void {
    const total = rows.length / ACCOUNT_ROW_WORDS;
    const handles = u32Column(rows, ACCOUNT_ROW_WORDS, AccountRowWord.handle);
    const ids = idColumn(rows, ACCOUNT_ROW_WORDS);
    const table = tableOf(this.#database, 'account_row');
    for (let row = 0; row < total; row++) {
      const at = row * ACCOUNT_ROW_WORDS;
      const rowid = rows[at + AccountRowWord.handle]! + 1;
      rows[at + AccountRowWord.handle] = crc32OfWords(rows, at, ACCOUNT_ROW_WORDS);
      table.trackWords(rowid, rows, at, ACCOUNT_ROW_WORDS);
    }
    for (const [from, count] of chunks(total, NUMBERS)) {
      const { changes } = this.#accounts.run({
        ids: slice(ids, ID_WORDS, from, count),
        numbers: slice(handles, NUMBER_WORDS, from, count),
        rows: slice(rows, ACCOUNT_ROW_WORDS, from, count),
        count,
      });
      if (changes !== count)
        throw new BooksCorruption(this.#database.name, 'account_row', 'an account changed its id');
    }
  }

  /**
   * Inserts packed audit events, except those that record remittance notes, which are derived from
   * the stored notes. Returns the sum of the CRC-32s of all events, those included.
   */
  insertEvents(rows: Uint32Array): number {
    const events = tableOf(this.#database, 'event');
    const erasures = tableOf(this.#database, 'event_erasure');
    const stored = new WordBuffer();
    let sum = 0;
    for (let at = 0; at < rows.length; at += EVENT_ROW_WORDS) {
      const crc = crc32OfWords(rows, at, EVENT_ROW_WORDS);
      sum = addSums(sum, crc);
      if (rows[at + EventRowWord.kind] === RECORD_KIND.note) continue;
      const to = stored.addRow(STORED_EVENT_WORDS);
      const { words } = stored;
      copyWords(rows, at, words, to, EVENT_ROW_WORDS);
      words[to + EVENT_ROW_WORDS] = crc;
      const sequence = safeIntegerAt(rows, at + EventRowWord.sequence);
      events.trackWords(sequence, words, to, STORED_EVENT_WORDS);
      if (isRequestedErasure(rows, at))
        erasures.trackWords(sequence, words, to, STORED_EVENT_WORDS);
    }
    for (const [from, count] of chunks(stored.length / STORED_EVENT_WORDS, NUMBERS)) {
      const some = slice(stored.words, STORED_EVENT_WORDS, from, count);
      const sequences = u64Column(some, STORED_EVENT_WORDS, EventRowWord.sequence);
      this.#events.run({ sequences, rows: some, count });
    }
    return sum;
  }
}

/**
 * Stores the unit's recorded balances at cluster-wide snapshots (seals). Each row is one chunk of
 * such a record, and gets a CRC-32.
 */
export function insertSeals(database: Database, rows: Uint32Array): void {
  const seals = tableOf(database, 'seal');
  for (let at = 0; at < rows.length; at += SEAL_ROW_WORDS) {
    const row = appendCrc(rows.subarray(at, at + SEAL_ROW_WORDS), SEAL_ROW_WORDS);
    seals.insert(row[SealRowWord.epoch]!, u64At(row, SealRowWord.chunk), row);
  }
}
