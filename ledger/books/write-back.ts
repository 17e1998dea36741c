/**
 * The write-back cache between the state machine and the unit's books. README.md describes the
 * design.
 */

import type { Horizon } from '../horizon.ts';
import type { AllocateWords } from '../ids/row-ring.ts';
import { invariant } from '../invariant.ts';
import {
  FAILED_ID_ROW_WORDS,
  REQUESTED_ROW_WORDS,
  SLOT_COUNT,
  TRANSFER_ROW_WORDS,
  WORD_BYTES,
} from '../layout.ts';
import type { LedgerState } from '../state/state.ts';
import type { WriteBatch } from '../write-batch.ts';

/** The end position and size of one write batch. */
interface BatchEnd {
  readonly throughIndex: number;
  /** Serial number of the first transfer row after the batch. */
  readonly rows: number;
  /** Serial number of the first failed id after the batch. */
  readonly failedIds: number;
  /** Serial number of the first requested amount after the batch. */
  readonly requested: number;
  /** Size of the write batch in bytes, which counts as dirty until the batch is written back. */
  readonly bytes: number;
  /** The batch's transfer notes and erasures, kept to serve reads until they are written back. */
  readonly notes: Uint32Array;
}

/**
 * Bytes counted for each write batch's index, term, digest and time, so that even a batch of only
 * refusals has a size.
 */
const POSITION_BYTES = 64;

const NO_NOTES = new Uint32Array(0);

/** The last Raft entry that the state machine has applied. */
export interface AppliedPosition {
  readonly index: number;
  readonly term: number;
  readonly lastTimestamp: bigint;
}

/**
 * Collects the state's changes into write batches for the books, and lets rows be evicted from
 * memory once they are written back.
 */
export class WriteBack {
  readonly #state: LedgerState;
  /** The end of the last write batch that was taken. */
  #taken: BatchEnd;
  /** Write batches that were taken and are not yet written back, oldest first. */
  #inFlight: BatchEnd[] = [];
  /** The end of the last write batch that the books have committed. */
  #written: BatchEnd;
  #slotsTaken: boolean;
  #horizonTaken: Horizon | null;

  constructor(state: LedgerState, index: number) {
    this.#state = state;
    this.#taken = {
      throughIndex: index,
      rows: 0,
      failedIds: 0,
      requested: 0,
      bytes: 0,
      notes: NO_NOTES,
    };
    this.#written = this.#taken;
    this.#slotsTaken = state.slots !== null;
    this.#horizonTaken = state.ids.horizon;
  }

  /** Serial number of the first transfer row that is not yet written back to the books. */
  get firstDirty(): number {
    return this.#written.rows;
  }

  /**
   * Returns the bytes that are not yet written back, whether or not they are in a write batch.
   * `index` is the last applied Raft index.
   */
  dirtyBytes(index: number): number {
    let bytes = index === this.#taken.throughIndex ? 0 : this.#newBytes();
    for (const end of this.#inFlight) bytes += end.bytes;
    return bytes;
  }

  /**
   * Returns views of the transfer notes and erasures that are not yet written back, oldest first.
   */
  dirtyNotes(): Uint32Array[] {
    const { words, length } = this.#state.notes;
    return [...this.#inFlight.map(({ notes }) => notes), words.subarray(0, length)];
  }

  /**
   * Returns a write batch with all changes since the previous one, or null if no entry was applied
   * since.
   */
  take(
    { index, term, lastTimestamp }: AppliedPosition,
    allocate?: AllocateWords,
  ): WriteBatch | null {
    const { accounts, ids, channels, history, pendings, requested, slots, unit } = this.#state;
    const { digest, ruleVersion, seals, events, notes, keyGeneration } = this.#state;
    if (index === this.#taken.throughIndex) return null;
    const bytes = this.#newBytes();
    const batch: WriteBatch = {
      unit,
      afterIndex: this.#taken.throughIndex,
      throughIndex: index,
      throughTerm: term,
      lastTimestamp,
      digest: digest.toString(),
      ruleVersion,
      membership: null,
      slots: this.#slotsTaken || slots === null ? null : slots.slice(),
      ...accounts.takeChanged(allocate),
      transfers: ids.rows.copyFrom(this.#taken.rows, allocate),
      pendings: pendings.take(),
      requested: requested.copyFrom(this.#taken.requested),
      history: history.take(),
      failedIds: ids.failedIds.copyFrom(this.#taken.failedIds),
      ...channels.takeChanges(),
      seals: seals.takeDirty(),
      events: events.rows.take(allocate),
      notes: notes.take(allocate),
      keyGeneration,
      horizon: ids.horizon === this.#horizonTaken ? undefined : ids.horizon?.words.slice(),
    };
    this.#horizonTaken = ids.horizon;
    this.#slotsTaken = slots !== null;
    this.#taken = {
      throughIndex: index,
      rows: ids.rows.end,
      failedIds: ids.failedIds.end,
      requested: requested.end,
      bytes,
      notes: batch.notes.length === 0 ? NO_NOTES : batch.notes.slice(),
    };
    this.#inFlight.push(this.#taken);
    return batch;
  }

  /**
   * Reports that the books have committed all write batches up to `throughIndex`, the end of a
   * batch, and that readers see them.
   */
  writtenBack(throughIndex: number): void {
    const count = this.#inFlight.findIndex((end) => end.throughIndex === throughIndex) + 1;
    invariant(count > 0, 'the books hold a fold that was not taken');
    this.#written = this.#inFlight[count - 1]!;
    this.#inFlight.splice(0, count);
    this.evict();
    this.#state.requested.dropThrough(this.#written.requested);
  }

  /**
   * Evicts excess rows that are written back. Call it after each entry too, or a finished
   * write-back would evict all its rows in one long pause.
   */
  evict(): void {
    this.#state.ids.evict(this.#written.rows, this.#written.failedIds);
  }

  #newBytes(): number {
    const { accounts, ids, channels, history, pendings, requested, slots } = this.#state;
    const { events, notes, seals } = this.#state;
    const words =
      accounts.changedWords +
      (ids.rows.end - this.#taken.rows) * TRANSFER_ROW_WORDS +
      (ids.failedIds.end - this.#taken.failedIds) * FAILED_ID_ROW_WORDS +
      (requested.end - this.#taken.requested) * REQUESTED_ROW_WORDS +
      events.length +
      notes.length +
      history.length +
      pendings.length;
    const slotBytes = slots !== null && !this.#slotsTaken ? SLOT_COUNT * 2 : 0;
    return (
      POSITION_BYTES + words * WORD_BYTES + channels.changedBytes + slotBytes + seals.dirtyBytes
    );
  }
}
