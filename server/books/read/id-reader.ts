import { copy, greater } from '../../../ledger/u128.ts';
import { wordsOf } from '../../../ledger/words.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import type { CheckedTable } from '../file/checksums/table.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { idBlob, idColumn, idWords } from '../file/columns.ts';
import type { FailedIdColumns } from '../file/with-crc.ts';
import { IDS, keyAfter, swapOrder } from '../runs/entries.ts';
import { RunReader } from '../runs/reader.ts';

const ENTRIES_AT_ONCE = 4_096;
const ID_WORDS = 4;
const LAST_KEY = Buffer.alloc(16, 0xff);

/**
 * Lists the transfer ids in use in ascending order: those of booked transfers, and those of failed
 * transfers that may not be used again.
 */
export class IdReader {
  readonly #file: CheckedFile;
  readonly #runs: RunReader;
  readonly #failed: CheckedTable;

  constructor(file: CheckedFile, runs: RunReader = new RunReader(file.database)) {
    this.#file = file;
    this.#runs = runs;
    this.#failed = tableOf(file.database, 'transfer_id');
  }

  /** Returns the greatest transfer id in use, or 0 if there is none. */
  greatest(): Uint32Array {
    const file = this.#file;
    const stored = file.reading('transfer_id', () => this.#failed.last<FailedIdColumns>());
    const failed = stored === undefined ? new Uint32Array(ID_WORDS) : idWords(stored[0]);
    const spans = file.reading('run_list', () => this.#runs.reading(() => this.#runs.spans(IDS)));
    const lasts = spans.map(({ last }) => last.slice(0, ID_WORDS).reverse());
    return lasts.reduce((max, id) => (greater(id, 0, max, 0) ? id : max), failed);
  }

  /**
   * Returns up to `limit` ids in use that are greater than `id`, or the lowest ones if `id` is
   * null.
   */
  after(id: Uint32Array | null, limit: number): Uint32Array {
    const read = (): Uint32Array => {
      const inRuns = this.#inRunsAfter(id, limit);
      // Stop at the last id of a full page. Failed ids beyond it would be read in vain, again for
      // each page.
      const isFull = limit > 0 && inRuns.length === limit * ID_WORDS;
      const last = isFull ? idBlob(inRuns, inRuns.length - ID_WORDS) : LAST_KEY;
      return merged(inRuns, this.#failedIdsAfter(id, last, limit), limit);
    };
    return this.#file.reading('transfer_id', () => this.#runs.reading(read));
  }

  /**
   * Yields chunks of (id, booking time) pairs for all transfers booked up to `until`, and possibly
   * some later ones. No transaction stays open between chunks.
   */
  *entries(until: bigint): Generator<Uint32Array> {
    for (let start: Uint32Array = new Uint32Array(IDS.keyWords); ;) {
      const read = () => this.#runs.from(IDS, start, ENTRIES_AT_ONCE, 0n, until);
      const entries = this.#runs.reading(read);
      if (entries.length === 0) return;
      start = keyAfter(entries.subarray(-IDS.keyWords));
      for (let at = 0; at < entries.length; at += IDS.entryWords) swapOrder(entries, at);
      yield entries;
    }
  }

  #inRunsAfter(id: Uint32Array | null, limit: number): Uint32Array {
    const ids = new Uint32Array(limit * ID_WORDS);
    // The timestamp 2^63 is above all real ones, so the search starts after `id`.
    let start: Uint32Array =
      id === null ? new Uint32Array(IDS.keyWords) : Uint32Array.of(...id.toReversed(), 2 ** 31, 0);
    let to = 0;
    while (to < ids.length) {
      const entries = this.#runs.from(IDS, start, (ids.length - to) / ID_WORDS);
      if (entries.length === 0) break;
      for (let at = 0; at < entries.length && to < ids.length; at += IDS.entryWords) {
        for (let word = ID_WORDS - 1; word >= 0; word--) ids[to++] = entries[at + word]!;
      }
      start = keyAfter(entries.subarray(-IDS.keyWords));
    }
    return ids.subarray(0, to);
  }

  #failedIdsAfter(id: Uint32Array | null, last: Uint8Array, limit: number): Uint32Array {
    const after = id === null ? undefined : [idBlob(id, 0)];
    const rows = this.#failed.rows<FailedIdColumns>({ after, end: [last], limit });
    // Reversing the bytes is its own inverse.
    return idColumn(wordsOf(Buffer.concat(rows.map(([key]) => key))), ID_WORDS);
  }
}

/** Merges two ascending lists of ids, and returns the first `limit`. */
function merged(a: Uint32Array, b: Uint32Array, limit: number): Uint32Array {
  const ids = new Uint32Array(Math.min(limit * ID_WORDS, a.length + b.length));
  for (let inA = 0, inB = 0, to = 0; to < ids.length; to += ID_WORDS) {
    const isB = inA === a.length || (inB < b.length && greater(a, inA, b, inB));
    copy(isB ? b : a, isB ? inB : inA, ids, to);
    if (isB) inB += ID_WORDS;
    else inA += ID_WORDS;
  }
  return ids;
}
