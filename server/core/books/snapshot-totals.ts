import { RECORD_KIND } from '../../../ledger/audit-layout.ts';
import {
  EVENT_ROW_WORDS,
  EventRowWord,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
} from '../../../ledger/layout.ts';
import { matchesHash, NOTE_BODY_WORDS, NoteForm, NoteWord, noteEnd } from '../../../ledger/note.ts';
import { codedError, type EvenkeelError } from '../error.ts';
import { safeIntegerAt, u64At } from '../words.ts';
import { type BooksBase, decodeBase, KeptTotals } from './base.ts';
import { sequenceOfNote } from './notes.ts';
import { type BooksChunk, type BooksState, SNAPSHOT_ROW_WORDS, SnapshotTable } from './snapshot.ts';
import { addSums, burntSum, eventsSum, historySum, requestedSum, transfersSum } from './sum.ts';

type RowsField = 'transferCount' | 'requestedCount' | 'eventCount' | 'rowSum' | 'lastRowTimestamp';

/**
 * Verifies a Raft snapshot while it is received, by counting its rows and summing their CRC-32s. If
 * rows are lost or corrupt, or the receiver's existing rows differ from the source's, a total
 * differs in the end. Remittance information may be erased, so it is not summed but checked against
 * stored hashes.
 */
export class SnapshotTotals {
  #transferCount: number;
  #requestedCount: number;
  #rowSum: number;
  #failedCount = 0;
  #failedSum = 0;
  #decisionCount = 0;
  #eventCount: number;
  #lastRowTimestamp: bigint;
  /**
   * In a snapshot, a transfer's remittance information (note) arrives after the event that refers
   * to it. This holds the expected header of each note that is still outstanding, by event sequence
   * number.
   */
  readonly #expectedNotes = new Map<number, Uint32Array>();
  #kept = new KeptTotals();
  /**
   * If the sender has archived old rows: the summary that it sent in their place. Otherwise null.
   * `isStart` means that the receiver had no rows before, so it also needs the old rows that are
   * exempt from deletion.
   */
  base: (BooksBase & { readonly isStart: boolean }) | null = null;

  /** `has` holds the totals of the rows that the receiver already has. */
  constructor(has: Pick<BooksState, RowsField>) {
    this.#transferCount = has.transferCount;
    this.#requestedCount = has.requestedCount;
    this.#rowSum = has.rowSum;
    this.#eventCount = has.eventCount;
    this.#lastRowTimestamp = has.lastRowTimestamp;
  }

  /**
   * Adds a chunk to the totals. Call it before the chunk is used. Throws `copy_differs` if the
   * chunk is invalid.
   */
  add({ table, rows }: BooksChunk): void {
    const rowWords = SNAPSHOT_ROW_WORDS[table];
    if (rowWords === undefined || rows.length % rowWords !== 0) {
      throw snapshotDiffers(
        `${rows.length} words of table ${table} are not a whole number of rows`,
      );
    }
    const count = rows.length / rowWords;
    switch (table) {
      case SnapshotTable.transfers:
        this.#assertAscending(rows);
        this.#transferCount += count;
        this.#rowSum = addSums(this.#rowSum, transfersSum(rows));
        break;
      case SnapshotTable.requested:
        this.#requestedCount += count;
        this.#rowSum = addSums(this.#rowSum, requestedSum(rows));
        break;
      case SnapshotTable.history:
        this.#rowSum = addSums(this.#rowSum, historySum(rows));
        break;
      case SnapshotTable.failedIds:
        this.#failedCount += count;
        this.#failedSum = addSums(this.#failedSum, burntSum(rows));
        break;
      case SnapshotTable.decisions:
        this.#decisionCount += count;
        break;
      case SnapshotTable.events:
        this.#eventCount += count;
        this.#rowSum = addSums(this.#rowSum, eventsSum(rows));
        this.#expectNotes(rows);
        break;
      case SnapshotTable.notes:
        this.#takeNotes(rows);
        break;
      case SnapshotTable.base:
        this.#takeBase(decodeBase(rows));
        break;
      case SnapshotTable.keptTransfers:
      case SnapshotTable.keptRequested:
      case SnapshotTable.keptIds:
      case SnapshotTable.keptNotes:
        if (this.base === null) throw snapshotDiffers('kept rows come without their base');
        this.#kept.add(rows, rowWords);
        break;
    }
  }

  /**
   * Adds a stored block of `count` transfers, with checksum `sum` and row timestamps from `first`
   * to `last`.
   */
  addBlock(count: number, sum: number, first: bigint, last: bigint): void {
    if (first <= this.#lastRowTimestamp) throw snapshotDiffers(`row ${first} comes twice or late`);
    this.#lastRowTimestamp = last;
    this.#transferCount += count;
    this.addToSum(sum);
  }

  addToSum(sum: number): void {
    this.#rowSum = addSums(this.#rowSum, sum);
  }

  /**
   * The totals of the immutable rows received. Throws `copy_differs` if remittance information, or
   * an old row that is exempt from archiving, is missing.
   */
  get rows(): Pick<BooksState, RowsField> {
    this.#assertComplete();
    return {
      transferCount: this.#transferCount,
      requestedCount: this.#requestedCount,
      eventCount: this.#eventCount,
      rowSum: this.#rowSum,
      lastRowTimestamp: this.#lastRowTimestamp,
    };
  }

  /** Throws `copy_differs` unless the totals of the immutable rows match `state`. */
  finishRows(state: BooksState): void {
    this.#assertComplete();
    mustAgree([
      ['transfers', this.#transferCount, state.transferCount],
      ['last row timestamp', this.#lastRowTimestamp, state.lastRowTimestamp],
      ['requested amounts', this.#requestedCount, state.requestedCount],
      ['events', this.#eventCount, state.eventCount],
      ['sum of rows', this.#rowSum, state.rowSum],
    ]);
  }

  finish(state: BooksState): void {
    this.finishRows(state);
    mustAgree([
      ['burnt ids', this.#failedCount, state.burntCount],
      ['decisions', this.#decisionCount, state.decisionCount],
      ['sum of burnt ids', this.#failedSum, state.burntSum],
    ]);
  }

  #expectNotes(events: Uint32Array): void {
    for (let at = 0; at < events.length; at += EVENT_ROW_WORDS) {
      if (events[at + EventRowWord.kind] !== RECORD_KIND.note) continue;
      const body = at + EventRowWord.body;
      const sequence = safeIntegerAt(events, at + EventRowWord.sequence);
      this.#expectedNotes.set(sequence, events.subarray(body, body + NOTE_BODY_WORDS));
    }
  }

  #takeNotes(notes: Uint32Array): void {
    for (let at = 0; at < notes.length; at = noteEnd(notes, at)) {
      const sequence = sequenceOfNote(notes, at);
      const form = notes[at + NoteWord.form];
      const isIntact =
        noteEnd(notes, at) <= notes.length &&
        this.#expectedNotes.get(sequence)?.every((word, i) => word === notes[at + i]) === true &&
        (form === NoteForm.erased || (form === NoteForm.whole && matchesHash(notes, at)));
      if (!isIntact) throw snapshotDiffers(`note ${sequence} is not that of its event`);
      this.#expectedNotes.delete(sequence);
    }
  }

  #assertComplete(): void {
    for (const sequence of this.#expectedNotes.keys())
      throw snapshotDiffers(`note ${sequence} is missing`);
    const { keptCount, keptSum } = this.base ?? this.#kept;
    if (keptCount === this.#kept.keptCount && keptSum === this.#kept.keptSum) return;
    throw snapshotDiffers('the rows behind the base are not those that it keeps');
  }

  #takeBase(base: BooksBase): void {
    const isStart = this.#eventCount === 0 && this.#transferCount === 0;
    this.base = { ...base, isStart };
    this.#kept = new KeptTotals();
    if (!isStart) {
      if (this.#eventCount >= base.eventCount && this.#lastRowTimestamp >= base.horizon.row) return;
      throw snapshotDiffers(
        'the source has deleted rows that this replica lacks, so it starts anew',
      );
    }
    this.#transferCount = base.transferCount;
    this.#requestedCount = base.requestedCount;
    this.#eventCount = base.eventCount;
    this.#rowSum = base.rowSum;
    this.#lastRowTimestamp = base.horizon.row;
  }

  #assertAscending(rows: Uint32Array): void {
    for (let at = TransferRowWord.rowTimestamp; at < rows.length; at += TRANSFER_ROW_WORDS) {
      const timestamp = u64At(rows, at);
      if (timestamp <= this.#lastRowTimestamp)
        throw snapshotDiffers(`row ${timestamp} comes twice or late`);
      this.#lastRowTimestamp = timestamp;
    }
  }
}

function mustAgree(found: readonly [string, number | bigint, number | bigint][]): void {
  for (const [what, is, should] of found) {
    if (is !== should) throw snapshotDiffers(`${what}: ${is}, the source has ${should}`);
  }
}

/** Returns the error `copy_differs`: a received snapshot doesn't match its source. */
export function snapshotDiffers(what: string): EvenkeelError {
  return codedError('copy_differs', what);
}
