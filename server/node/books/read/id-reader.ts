import type { Statement } from 'better-sqlite3';
import { copy, greater } from '../../../../ledger/u128.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { idColumn, idWords } from '../file/columns.ts';
import { wordsOf } from '../file/sealed.ts';
import { ENTRY_WORDS, placeAfter } from '../ids/entries.ts';
import { IdRuns, keyOf, RUNS_TABLE } from '../ids/runs.ts';

const AFTER = `SELECT CAST(group_concat(id, '') AS BLOB) FROM
  (SELECT id FROM transfer_id WHERE id > ? ORDER BY id LIMIT ?)`;
const GREATEST = 'SELECT max(id) FROM transfer_id';
const ID_WORDS = 4;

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
    const singles = this.#singlesAfter(id, limit);
    const ids = new Uint32Array(limit * ID_WORDS);
    let [single, to] = [0, 0];
    const takeSinglesBefore = (run: Uint32Array | null, at: number) => {
      for (; single < singles.length && to < ids.length; single += ID_WORDS, to += ID_WORDS) {
        if (run !== null && greater(singles, single, run, at)) return;
        copy(singles, single, ids, to);
      }
    };
    this.#file.reading(RUNS_TABLE, () => {
      for (const run of this.#runs.from(id ?? new Uint32Array(ID_WORDS))) {
        for (let at = id ? placeAfter(run, id, 0) : 0; at < run.length; at += ENTRY_WORDS) {
          takeSinglesBefore(run, at);
          if (to === ids.length) return;
          copy(run, at, ids, to);
          to += ID_WORDS;
        }
      }
    });
    takeSinglesBefore(null, 0);
    return ids.subarray(0, to);
  }

  #singlesAfter(id: Uint32Array | null, limit: number): Uint32Array {
    const bound = id === null ? new Uint8Array(0) : keyOf(id, 0);
    const blob = this.#file.reading('transfer_id', () => this.#after.get(bound, limit));
    // Turning all bytes of an id round is its own inverse.
    return idColumn(wordsOf((blob ?? new Uint8Array(0)) as Uint8Array), ID_WORDS);
  }
}
