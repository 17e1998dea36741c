import type { Statement } from 'better-sqlite3';
import { copy, greater } from '../../../../ledger/u128.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { idColumn, idWords } from '../file/columns.ts';
import { wordsOf } from '../file/sealed.ts';
import { ENTRY_WORDS, placeAfter } from '../ids/entries.ts';
import { IdRuns, keyOf, RUNS_TABLE } from '../ids/runs.ts';

/** With a bare variable as its limit, SQLite would compile the statement anew for each call. */
const AFTER = `SELECT CAST(group_concat(id, '') AS BLOB) FROM
  (SELECT id FROM transfer_id WHERE id > ? AND id <= ? ORDER BY id LIMIT +?)`;
const GREATEST = 'SELECT max(id) FROM transfer_id';
const ID_WORDS = 4;
const LAST_KEY = new Uint8Array(16).fill(0xff);

/** Reads the ids that are taken, by transfers or burnt, in their order. */
export class IdReader {
  readonly #file: CheckedFile;
  readonly #runs: IdRuns;
  readonly #after: Statement;

  constructor(file: CheckedFile) {
    this.#file = file;
    this.#runs = new IdRuns(file.database);
    this.#after = file.database.prepare(AFTER).pluck();
  }

  /** Gives 0 if no id is taken. */
  greatest(): Uint32Array {
    const file = this.#file;
    const stored = file.reading('transfer_id', () => file.database.prepare(GREATEST).pluck().get());
    const single = stored === null ? new Uint32Array(ID_WORDS) : idWords(stored as Uint8Array);
    const inRun = file.reading(RUNS_TABLE, () => this.#runs.lastId());
    return inRun !== null && greater(inRun, 0, single, 0) ? inRun : single;
  }

  /** Gives at most `limit` ids after this one, or from the first on for null. */
  after(id: Uint32Array | null, limit: number): Uint32Array {
    const inRuns = this.#file.reading(RUNS_TABLE, () => this.#inRunsAfter(id, limit));
    // Singles beyond a full page of the runs would be read for nothing, and again with each page.
    const isFull = limit > 0 && inRuns.length === limit * ID_WORDS;
    const last = isFull ? keyOf(inRuns, inRuns.length - ID_WORDS) : LAST_KEY;
    const singles = this.#singlesAfter(id, last, limit);
    const ids = new Uint32Array(Math.min(limit * ID_WORDS, inRuns.length + singles.length));
    for (let inRun = 0, single = 0, to = 0; to < ids.length; to += ID_WORDS) {
      const isSingle =
        inRun === inRuns.length ||
        (single < singles.length && greater(inRuns, inRun, singles, single));
      copy(isSingle ? singles : inRuns, isSingle ? single : inRun, ids, to);
      if (isSingle) single += ID_WORDS;
      else inRun += ID_WORDS;
    }
    return ids;
  }

  #inRunsAfter(id: Uint32Array | null, limit: number): Uint32Array {
    const ids = new Uint32Array(limit * ID_WORDS);
    let to = 0;
    for (const run of this.#runs.from(id ?? new Uint32Array(ID_WORDS))) {
      for (let at = id ? placeAfter(run, id, 0) : 0; at < run.length; at += ENTRY_WORDS) {
        if (to === ids.length) return ids;
        copy(run, at, ids, to);
        to += ID_WORDS;
      }
    }
    return ids.subarray(0, to);
  }

  #singlesAfter(id: Uint32Array | null, last: Uint8Array, limit: number): Uint32Array {
    const bound = id === null ? new Uint8Array(0) : keyOf(id, 0);
    const blob = this.#file.reading('transfer_id', () => this.#after.get(bound, last, limit));
    // Turning all bytes of an id round is its own inverse.
    return idColumn(wordsOf((blob ?? new Uint8Array(0)) as Uint8Array), ID_WORDS);
  }
}
