import {
  EVENT_ROW_WORDS,
  REQUESTED_ROW_WORDS,
  RequestedRowWord,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
} from '../../../ledger/layout.ts';
import {
  type BooksChunk,
  chunkRowsMax,
  chunksOf,
  SnapshotTable,
} from '../../core/books/snapshot.ts';
import { u64At } from '../../core/words.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { tablesOf } from '../file/checksums/tables.ts';
import { requestedBetween } from '../file/requested-rows.ts';
import { WHOLE_ROW_BYTES } from '../file/stored-row.ts';
import { readEvents } from '../read/events.ts';
import { NoteReader } from '../read/note-reader.ts';
import { StoredRows } from '../read/stored-rows.ts';
import { HISTORY, historyRows, keyAfter, timestampOf } from '../runs/entries.ts';
import { RunReader } from '../runs/reader.ts';
import { firstValues, packValues } from './stored-values.ts';

/**
 * While a snapshot scans the index of past balances, many reads may find nothing to send. After
 * this number in a row, it sends an empty chunk as a keepalive for the receiver.
 */
const QUIET_SEARCHES = 64;

/**
 * Reads a unit's append-only rows as snapshot chunks, each in its own transaction. None stays open
 * between chunks, so the WAL can be checkpointed during a snapshot transfer.
 */
export class SnapshotRows {
  readonly #file: CheckedFile;

  constructor(file: CheckedFile) {
    this.#file = file;
  }

  /**
   * Yields up to `rowsMax` transfer rows with timestamps in (`after`, `upTo`]. Returns the last
   * one's timestamp, or `after` if there is none.
   */
  *transfers(after: bigint, upTo: bigint, rowsMax: number): Generator<BooksChunk, bigint> {
    const stored = new StoredRows(this.#file);
    let last = after;
    for (let count = 0; count < rowsMax;) {
      const limit = Math.min(chunkRowsMax(SnapshotTable.transfers), rowsMax - count);
      const rows = stored.within({ from: last + 1n, to: upTo, limit });
      if (rows.length === 0) return last;
      last = u64At(rows, rows.length - TRANSFER_ROW_WORDS + TransferRowWord.rowTimestamp);
      count += rows.length / TRANSFER_ROW_WORDS;
      yield { table: SnapshotTable.transfers, rows };
    }
    return last;
  }

  /**
   * Yields the transfer rows in (`after`, `upTo`] as stored blocks, and returns the timestamp
   * reached. It stops at `rowsMax` rows, or up to a block later. Legacy single rows, and blocks
   * that straddle either bound, are sent unpacked.
   */
  *blocks(after: bigint, upTo: bigint, rowsMax: number): Generator<BooksChunk, bigint> {
    const stored = new StoredRows(this.#file);
    let last = after;
    for (let count = 0; count < rowsMax && last < upTo;) {
      const first = () => firstValues(stored.valuesAfter(last));
      const read = this.#file.reading('transfer_row', () =>
        tablesOf(this.#file.database).atomically(first),
      );
      const fits = read.map(
        ([key, { length }, block]) =>
          length > WHOLE_ROW_BYTES && block.timestampOf(0) > last && key <= upTo,
      );
      let taken = 0;
      for (; taken < read.length && fits[taken] === fits[0] && count < rowsMax; taken += 1) {
        count += read[taken]![2].count;
      }
      if (taken === 0) break;
      const [values, [key]] = [read.slice(0, taken), read[taken - 1]!];
      if (fits[0]) yield { table: SnapshotTable.transferBlocks, rows: packValues(values) };
      else yield* this.transfers(last, key < upTo ? key : upTo, Number.POSITIVE_INFINITY);
      last = key < upTo ? key : upTo;
    }
    return last;
  }

  *requested(after: bigint, upTo: bigint): Generator<BooksChunk> {
    for (let last = after; ;) {
      const rows = requestedBetween(this.#file, last, upTo, chunkRowsMax(SnapshotTable.requested));
      if (rows.length === 0) return;
      last = u64At(rows, rows.length - REQUESTED_ROW_WORDS + RequestedRowWord.timestamp);
      yield { table: SnapshotTable.requested, rows };
    }
  }

  /**
   * Yields the audit events with sequence numbers in (`after`, `upTo`]. Each chunk is followed by
   * the remittance notes that its events record, without content if they are erased by then.
   */
  *events(after: number, upTo: number): Generator<BooksChunk> {
    const notes = new NoteReader(this.#file);
    for (let last = after; last < upTo;) {
      const rows = readEvents(
        this.#file,
        last,
        Math.min(chunkRowsMax(SnapshotTable.events), upTo - last),
      );
      const count = rows.length / EVENT_ROW_WORDS;
      if (count === 0) return;
      yield { table: SnapshotTable.events, rows };
      yield* chunksOf(SnapshotTable.notes, notes.between(last, last + count, count));
      last += count;
    }
  }

  /**
   * Yields the balance history with timestamps in (`after`, `upTo`]. Each account's entries are in
   * time order, as the receiver's LSM runs require.
   */
  *history(after: bigint, upTo: bigint): Generator<BooksChunk> {
    const runs = new RunReader(this.#file.database);
    const { entryWords, keyWords } = HISTORY;
    let start: Uint32Array = new Uint32Array(keyWords);
    // Compaction may move entries between two reads, but doesn't change their order.
    const read = () => runs.from(HISTORY, start, chunkRowsMax(SnapshotTable.history), after, upTo);
    for (let quiet = 0; ;) {
      const entries = this.#file.reading('history', () => runs.reading(read));
      if (entries.length === 0) return;
      start = keyAfter(entries.subarray(-entryWords, keyWords - entryWords));
      let end = 0;
      for (let at = 0; at < entries.length; at += entryWords) {
        const timestamp = timestampOf(HISTORY, entries, at);
        if (timestamp <= after || timestamp > upTo) continue;
        entries.copyWithin(end, at, at + entryWords);
        end += entryWords;
      }
      const rows = historyRows(entries.subarray(0, end));
      quiet = end > 0 ? 0 : quiet + 1;
      if (end > 0) yield* chunksOf(SnapshotTable.history, rows);
      else if (quiet % QUIET_SEARCHES === 0) yield { table: SnapshotTable.history, rows };
    }
  }
}
