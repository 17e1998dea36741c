import {
  PENDING_ROW_WORDS,
  PendingRowWord,
  TIMEOUT_ROW_WORDS,
  TimeoutRowWord,
} from '../../../ledger/layout.ts';
import { concat } from '../../core/words.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import type { CheckedTable } from '../file/checksums/table.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { crc32OfWords } from '../file/crc32.ts';

type Stored = [timestamp: bigint, state: bigint, deadline: bigint, resolved: bigint, crc: bigint];

/**
 * Number of unresolved pending transfers that are read at a time at startup. Their timeouts take up
 * to 256 KiB.
 */
const CHUNK_ROWS = 16_384;

/** Reads the states and deadlines of pending transfers from the table pending_row. */
export class PendingReader {
  readonly #file: CheckedFile;
  readonly #all: CheckedTable;
  readonly #unresolved: CheckedTable;

  constructor(file: CheckedFile) {
    this.#file = file;
    this.#all = tableOf(file.database, 'pending_row');
    this.#unresolved = tableOf(file.database, 'pending_unresolved');
  }

  /**
   * Returns the packed state, deadline and time of resolution of the pending transfer booked at
   * `timestamp`, or null if none is stored.
   */
  rowAt(timestamp: bigint): Uint32Array | null {
    const stored = this.#file.reading('pending_row', () => this.#all.get<Stored>(timestamp));
    return stored === undefined ? null : this.#check(stored);
  }

  /**
   * Yields the deadlines of unresolved pending transfers, in chunks. It calls `assertIndex` after
   * each read, so that the caller can detect a concurrent commit.
   */
  *timeouts(assertIndex: () => void): Generator<Uint32Array> {
    for (const unresolved of this.#chunks(this.#unresolved, CHUNK_ROWS)) {
      assertIndex();
      const all = unresolved.filter(([, , deadline]) => deadline > 0n);
      if (all.length === 0) continue;
      const chunk = new Uint32Array(all.length * TIMEOUT_ROW_WORDS);
      for (const [row, stored] of all.entries()) {
        const { timestamp, deadline } = PendingRowWord;
        const words = this.#check(stored);
        const at = row * TIMEOUT_ROW_WORDS;
        chunk.set(words.subarray(timestamp, timestamp + 2), at + TimeoutRowWord.timestamp);
        chunk.set(words.subarray(deadline, deadline + 2), at + TimeoutRowWord.deadline);
      }
      yield chunk;
    }
    assertIndex();
  }

  /** Yields the state rows of all pending transfers, resolved or not, in chunks of `chunkRows`. */
  *all(chunkRows: number): Generator<Uint32Array> {
    for (const all of this.#chunks(this.#all, chunkRows)) {
      yield concat(all.map((stored) => this.#check(stored)));
    }
  }

  *#chunks(table: CheckedTable, limit: number): Generator<Stored[]> {
    for (let after: Stored | undefined; ;) {
      const rows = this.#file.reading('pending_row', () => table.rows<Stored>({ after, limit }));
      if (rows.length === 0) return;
      after = rows.at(-1);
      yield rows;
    }
  }

  #check([timestamp, state, deadline, resolved, crc]: Stored): Uint32Array {
    const words = new Uint32Array(BigInt64Array.of(timestamp, state, deadline, resolved).buffer);
    if (crc32OfWords(words, 0, PENDING_ROW_WORDS) === Number(crc)) return words;
    throw this.#file.corrupt('pending_row', `row ${timestamp} fails its CRC-32`);
  }
}
