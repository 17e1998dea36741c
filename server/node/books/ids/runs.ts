import { crc32 } from 'node:zlib';
import type { Database, Statement } from 'better-sqlite3';
import { WORD_BYTES } from '../../../../ledger/layout.ts';
import { equal, greater } from '../../../../ledger/u128.ts';
import { BooksDamage } from '../file/checked-file.ts';
import { idWords, putId } from '../file/columns.ts';
import { prepared } from '../file/prepared.ts';
import { COMPACT_FORMAT_VERSION, FORMAT_VERSION } from '../file/schema.ts';
import { wordsOf } from '../file/sealed.ts';
import { ENTRY_TIMESTAMP, ENTRY_WORDS, placeAfter } from './entries.ts';

export const RUNS_TABLE = 'transfer_id_run';

const FROM = `SELECT last_id, entries FROM ${RUNS_TABLE} WHERE last_id >= ? ORDER BY last_id`;
const LAST_ID = `SELECT max(last_id) FROM ${RUNS_TABLE}`;
/** The commit that brings the table names its format last. In that format no table is an error. */
const HAS_RUNS = `SELECT format_version BETWEEN ${COMPACT_FORMAT_VERSION} AND ${FORMAT_VERSION}
  OR EXISTS (SELECT 1 FROM sqlite_schema WHERE name = '${RUNS_TABLE}') FROM meta`;
const CRC_BYTES = 4;

type Stored = [lastId: Uint8Array, entries: Uint8Array];

/**
 * Formats 11 to 13 may have ids in this table: sorted entries, one row for many. The ranges of two
 * rows never overlap. Nothing is added to it any more.
 */
export class IdRuns {
  readonly #database: Database;
  readonly #hasRuns: Statement;
  /** The table may come into being while this connection is open. */
  #from: Statement | null = null;

  constructor(database: Database) {
    this.#database = database;
    this.#hasRuns = prepared(database, HAS_RUNS).pluck();
  }

  /** Gives the entries of the first run that ends at this id or later, or null. */
  reaching(id: Uint32Array, at: number): Uint32Array | null {
    const stored = this.#statement()?.get(keyOf(id, at)) as Stored | undefined;
    return stored === undefined ? null : this.#entriesOf(stored);
  }

  /** Gives the entries of the run that follows this one, or of the first one for null. */
  after(run: Uint32Array | null): Uint32Array | null {
    const key = run === null ? Buffer.alloc(0) : Buffer.concat([lastKeyOf(run), Buffer.of(0)]);
    const stored = this.#statement()?.get(key) as Stored | undefined;
    return stored === undefined ? null : this.#entriesOf(stored);
  }

  /** Yields the runs in order, from the one that `reaching` gives. */
  *from(id: Uint32Array): Generator<Uint32Array> {
    for (const stored of this.#statement()?.iterate(keyOf(id, 0)) ?? []) {
      yield this.#entriesOf(stored as Stored);
    }
  }

  /** Gives the greatest id in a run, or null. */
  lastId(): Uint32Array | null {
    if (this.#statement() === null) return null;
    const id = this.#database.prepare(LAST_ID).pluck().get() as Uint8Array | null;
    return id && idWords(id);
  }

  /** Gives a timestamp, in two words, for each id of `stride` words. It is 0 if no run has the id. */
  timestampsOf(ids: Uint32Array, stride: number): Uint32Array {
    const timestamps = new Uint32Array((ids.length / stride) * 2);
    let run: Uint32Array | null = null;
    // In ascending order each run is read once, and after the last run nothing is.
    const places = Array.from({ length: ids.length / stride }, (_, i) => i * stride);
    places.sort((a, b) => Number(greater(ids, a, ids, b)) - Number(greater(ids, b, ids, a)));
    for (const at of places) {
      if (run === null || greater(ids, at, run, run.length - ENTRY_WORDS))
        run = this.reaching(ids, at);
      if (run === null) break;
      const entry = placeAfter(run, ids, at) - ENTRY_WORDS;
      if (entry < 0 || !equal(run, entry, ids, at)) continue;
      const to = (at / stride) * 2;
      timestamps[to] = run[entry + ENTRY_TIMESTAMP]!;
      timestamps[to + 1] = run[entry + ENTRY_TIMESTAMP + 1]!;
    }
    return timestamps;
  }

  #statement(): Statement | null {
    if (this.#from === null && this.#hasRuns.get() === 1) {
      this.#from = prepared(this.#database, FROM).raw();
    }
    return this.#from;
  }

  #entriesOf([lastId, stored]: Stored): Uint32Array {
    const bytes = stored.subarray(0, -CRC_BYTES);
    const isWhole = bytes.length > 0 && bytes.length % (ENTRY_WORDS * WORD_BYTES) === 0;
    if (isWhole && crc32(bytes) === wordsOf(stored).at(-1)) {
      const entries = wordsOf(bytes);
      if (lastKeyOf(entries).equals(lastId)) return entries;
    }
    const text = `the run up to id ${Buffer.from(lastId).toString('hex')} fails its CRC-32`;
    throw new BooksDamage(this.#database.name, RUNS_TABLE, text);
  }
}

export function lastKeyOf(entries: Uint32Array): Buffer {
  return keyOf(entries, entries.length - ENTRY_WORDS);
}

/** Gives an id in the form in which SQLite compares it. */
export function keyOf(id: Uint32Array, at: number): Buffer {
  const key = new Uint32Array(4);
  putId(key, 0, id, at);
  return Buffer.from(key.buffer);
}
