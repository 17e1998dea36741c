import type { Database, Statement } from 'better-sqlite3';
import { BURNT_ROW_WORDS, BurntRowWord, WORD_BYTES } from '../../../../ledger/layout.ts';
import { equal } from '../../../../ledger/u128.ts';
import { concat } from '../../../core/words.ts';
import {
  chunks,
  idAt,
  idColumn,
  NUMBER_BYTES,
  numberAt,
  putNumber,
  slice,
  u64Column,
} from '../file/columns.ts';
import { NUMBERS } from '../file/connection.ts';
import { isCompact } from '../file/schema.ts';
import { burntSeal } from '../file/sealed.ts';
import { ENTRY_TIMESTAMP, ENTRY_WORDS, entriesOf, placeAfter, sorted } from '../ids/entries.ts';
import { IdRuns, keyOf, lastKeyOf, RUNS_TABLE, sealRun } from '../ids/runs.ts';

/** Two full runs fill a page. */
const RUN_ENTRIES_MAX = 167;
/** Fewer ids cost less one by one than it costs to write their run again. */
export const RUN_ENTRIES_MIN = 24;

const INSERT = `INSERT OR FAIL INTO transfer_id (id, timestamp, burnt)
  SELECT ${idAt('ids')}, ${numberAt('timestamps')}, 0 FROM temp.numbers WHERE i < :count`;

const INSERT_BURNT = `INSERT OR FAIL INTO transfer_id (id, timestamp, burnt)
  SELECT ${idAt('ids')}, ${numberAt('timestamps')}, ${numberAt('seals')}
  FROM temp.numbers WHERE i < :count`;

const ANY_BETWEEN = 'SELECT 1 FROM transfer_id WHERE id BETWEEN ? AND ? LIMIT 1';
const ANY_OF = `SELECT 1 FROM temp.numbers CROSS JOIN transfer_id ON id = ${idAt('ids')}
  WHERE i < :count LIMIT 1`;

/**
 * Writes the ids of transfers: in runs where many lie together (ids/runs.ts), and else one by one.
 * An id that the books have in either form is an error, after which the caller must roll back.
 */
export class BulkIds {
  readonly #database: Database;
  readonly #runs: IdRuns;
  readonly #insert: Statement;
  readonly #insertBurnt: Statement;
  readonly #anyBetween: Statement;
  readonly #anyOf: Statement;
  #putRun: Statement | null = null;

  constructor(database: Database) {
    this.#database = database;
    this.#runs = new IdRuns(database);
    this.#insert = database.prepare(INSERT);
    this.#insertBurnt = database.prepare(INSERT_BURNT);
    this.#anyBetween = database.prepare(ANY_BETWEEN);
    this.#anyOf = database.prepare(ANY_OF);
  }

  /** Only transfers can be found by id, so other rows get no entry. */
  insert(rows: Uint32Array, format: number): void {
    const entries = entriesOf(rows);
    const singles = isCompact(format) ? this.#insertRuns(entries) : entries;
    for (const [from, count] of chunks(singles.length / ENTRY_WORDS, NUMBERS)) {
      const some = slice(singles, ENTRY_WORDS, from, count);
      const timestamps = u64Column(some, ENTRY_WORDS, ENTRY_TIMESTAMP);
      this.#insert.run({ ids: idColumn(some, ENTRY_WORDS), timestamps, count });
    }
  }

  insertBurnt(rows: Uint32Array, format: number): void {
    if (isCompact(format) && this.#runs.timestampsOf(rows, BURNT_ROW_WORDS).some(Boolean)) taken();
    for (const [from, count] of chunks(rows.length / BURNT_ROW_WORDS, NUMBERS)) {
      const some = slice(rows, BURNT_ROW_WORDS, from, count);
      const seals = new Uint32Array((count * NUMBER_BYTES) / WORD_BYTES);
      for (let row = 0; row < count; row++) {
        const seal = burntSeal(some, row * BURNT_ROW_WORDS);
        putNumber(seals, row, seal >>> 0, Math.floor(seal / 2 ** 32));
      }
      const timestamps = u64Column(some, BURNT_ROW_WORDS, BurntRowWord.timestamp);
      this.#insertBurnt.run({ ids: idColumn(some, BURNT_ROW_WORDS), timestamps, seals, count });
    }
  }

  /** Gives the entries that are left for the table transfer_id. */
  #insertRuns(entries: Uint32Array): Uint32Array {
    const singles: Uint32Array[] = [];
    for (let at = 0; at < entries.length; ) {
      const run = this.#runs.reaching(entries, at);
      const end = run ? placeAfter(entries, run, run.length - ENTRY_WORDS) : entries.length;
      const added = entries.subarray(at, end);
      if (added.length >= RUN_ENTRIES_MIN * ENTRY_WORDS) this.#write(added, run);
      else if (run !== null && hasAnyOf(run, added)) taken();
      else singles.push(added);
      at = end;
    }
    return concat(singles);
  }

  /** The last of the runs that are written ends as `run` does, and so takes its place. */
  #write(added: Uint32Array, run: Uint32Array | null): void {
    if (this.#hasSingleOf(added)) taken();
    const all = run === null ? added : sorted(concat([run, added]));
    for (let at = ENTRY_WORDS; at < all.length; at += ENTRY_WORDS) {
      if (equal(all, at - ENTRY_WORDS, all, at)) taken();
    }
    this.#putRun ??= this.#database.prepare(`INSERT OR REPLACE INTO ${RUNS_TABLE} VALUES (?, ?)`);
    const total = all.length / ENTRY_WORDS;
    const each = Math.ceil(total / Math.ceil(total / RUN_ENTRIES_MAX));
    for (const [from, count] of chunks(total, each)) {
      const entries = slice(all, ENTRY_WORDS, from, count);
      this.#putRun.run(lastKeyOf(entries), sealRun(entries));
    }
  }

  #hasSingleOf(entries: Uint32Array): boolean {
    for (const [from, count] of chunks(entries.length / ENTRY_WORDS, RUN_ENTRIES_MAX)) {
      const some = slice(entries, ENTRY_WORDS, from, count);
      if (this.#anyBetween.get(keyOf(some, 0), lastKeyOf(some)) === undefined) continue;
      if (this.#anyOf.get({ ids: idColumn(some, ENTRY_WORDS), count }) !== undefined) return true;
    }
    return false;
  }
}

function hasAnyOf(run: Uint32Array, entries: Uint32Array): boolean {
  for (let at = 0; at < entries.length; at += ENTRY_WORDS) {
    const before = placeAfter(run, entries, at) - ENTRY_WORDS;
    if (before >= 0 && equal(run, before, entries, at)) return true;
  }
  return false;
}

function taken(): never {
  throw new Error('the id of a transfer is in the books already');
}
