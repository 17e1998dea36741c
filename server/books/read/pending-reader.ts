import type { Statement } from 'better-sqlite3';
import {
  PENDING_ROW_WORDS,
  PendingRowWord,
  PendingState,
  TIMEOUT_ROW_WORDS,
  TimeoutRowWord,
} from '../../../ledger/layout.ts';
import { u64At } from '../../core/words.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { crc32OfWords } from '../file/crc32.ts';

/** A number of JavaScript has 53 bits, so numbers of 64 bits come in halves. */
const COLUMNS = `timestamp & 0xffffffff, timestamp >> 32, state, deadline & 0xffffffff,
  deadline >> 32, resolved & 0xffffffff, resolved >> 32, crc`;

type Stored = [number, number, number, number, number, number, number, crc: number];

/** A piece of an image holds this many timeouts, which take 256 KiB. */
const PIECE_ROWS = 16_384;

export class PendingReader {
  readonly #file: CheckedFile;
  readonly #at: Statement;
  readonly #unresolved: Statement;

  constructor(file: CheckedFile) {
    this.#file = file;
    const { database } = file;
    this.#at = database.prepare(`SELECT ${COLUMNS} FROM pending_row WHERE timestamp = ?`).raw();
    this.#unresolved = database
      .prepare(
        `SELECT ${COLUMNS} FROM pending_row INDEXED BY pending_unresolved
         WHERE state = ${PendingState.pending} AND timestamp > ? AND deadline > 0
         ORDER BY timestamp LIMIT ${PIECE_ROWS}`,
      )
      .raw();
  }

  /** Gives the PENDING row of the pending transfer with this row timestamp, or null. */
  rowAt(timestamp: bigint): Uint32Array | null {
    const stored = this.#file.reading('pending_row', () => this.#at.get(timestamp));
    return stored === undefined ? null : this.#check(stored as Stored);
  }

  /**
   * Yields the deadlines of unresolved pending transfers in pieces. `assertIndex` runs after each
   * read.
   */
  *timeouts(assertIndex: () => void): Generator<Uint32Array> {
    let last = 0n;
    for (;;) {
      const all = this.#file.reading('pending_row', () => this.#unresolved.all(last)) as Stored[];
      assertIndex();
      if (all.length === 0) return;
      const piece = new Uint32Array(all.length * TIMEOUT_ROW_WORDS);
      for (const [row, stored] of all.entries()) {
        const { timestamp, deadline } = PendingRowWord;
        const words = this.#check(stored);
        const at = row * TIMEOUT_ROW_WORDS;
        piece.set(words.subarray(timestamp, timestamp + 2), at + TimeoutRowWord.timestamp);
        piece.set(words.subarray(deadline, deadline + 2), at + TimeoutRowWord.deadline);
      }
      yield piece;
      last = u64At(piece, piece.length - TIMEOUT_ROW_WORDS + TimeoutRowWord.timestamp);
    }
  }

  /** Yields all PENDING rows in pieces. */
  *all(pieceRows: number): Generator<Uint32Array> {
    const sql = `SELECT ${COLUMNS} FROM pending_row WHERE timestamp > ? ORDER BY timestamp LIMIT ?`;
    const next = this.#file.database.prepare(sql).raw();
    let last = -1n;
    for (;;) {
      const all = this.#file.reading('pending_row', () => next.all(last, pieceRows)) as Stored[];
      if (all.length === 0) return;
      const piece = new Uint32Array(all.length * PENDING_ROW_WORDS);
      for (const [row, stored] of all.entries()) {
        piece.set(this.#check(stored), row * PENDING_ROW_WORDS);
      }
      // The piece may go to another thread once it is yielded, so its last timestamp is read before
      // that.
      last = u64At(piece, piece.length - PENDING_ROW_WORDS + PendingRowWord.timestamp);
      yield piece;
    }
  }

  #check(stored: Stored): Uint32Array {
    const words = new Uint32Array(PENDING_ROW_WORDS);
    const [lo, hi, state, deadlineLo, deadlineHi, resolvedLo, resolvedHi, crc] = stored;
    words.set([lo, hi, state, 0, deadlineLo, deadlineHi, resolvedLo, resolvedHi]);
    // A damaged number may have more than 32 bits, which the words would cut off.
    if (
      words[PendingRowWord.state] !== state ||
      crc32OfWords(words, 0, PENDING_ROW_WORDS) !== crc
    ) {
      const timestamp = u64At(words, PendingRowWord.timestamp);
      throw this.#file.damage('pending_row', `row ${timestamp} fails its CRC-32`);
    }
    return words;
  }
}
