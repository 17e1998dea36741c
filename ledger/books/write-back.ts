/**
 * The write-back cache between the state machine and the unit's SQLite database. README.md
 * describes the design.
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

/**
 * The size of one batch of changes that is written to SQLite in a single transaction, and where it
 * ends in the Raft log and in the in-memory queues.
 */
interface BatchEnd {
  readonly throughIndex: number;
  /**
   * Where the batch ends in the in-memory queue of booked transfers: the serial number of the first
   * one that it does not include.
   */
  readonly rows: number;
  /**
   * Where the batch ends in the in-memory queue of permanently failed transfer ids: the serial
   * number of the first one that it does not include.
   */
  readonly failedIds: number;
  /**
   * Where the batch ends in the in-memory queue of requested amounts (kept for transfers that
   * booked a different amount): the serial number of the first one that it does not include.
   */
  readonly requested: number;
  /**
   * Size of the batch in bytes. It counts towards the backlog of unwritten changes until SQLite has
   * committed the batch.
   */
  readonly bytes: number;
  /**
   * The remittance information (notes) that the batch adds or erases, kept to serve reads until
   * SQLite has committed the batch.
   */
  readonly notes: Uint32Array;
}

/**
 * Bytes added to the size of each batch of changes for SQLite, for its Raft index, term, digest and
 * time. So even a batch whose transfers were all refused has a size.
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
 * Collects the ledger state's in-memory changes into batches, each to be written to SQLite in one
 * transaction. Lets transfers be evicted from memory once their batch is committed.
 */
export class WriteBack {
  readonly #state: LedgerState;
  /**
   * Position in the Raft log and in the in-memory queues up to which changes have been handed out
   * for writing to SQLite. The next batch starts here.
   */
  #taken: BatchEnd;
  /**
   * Batches of changes that were handed out for writing and that SQLite has not yet committed,
   * oldest first.
   */
  #inFlight: BatchEnd[] = [];
  /**
   * Position in the Raft log and in the in-memory queues up to which SQLite has committed all
   * changes. Only transfers before it may be evicted from memory.
   */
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

  /**
   * Serial number, in the in-memory queue of booked transfers, of the first one that is not yet
   * written to SQLite.
   */
  get firstDirty(): number {
    return this.#written.rows;
  }

  /**
   * Returns the size in bytes of the applied changes that SQLite has not yet committed, including
   * batches that are being written. `index` is the last applied Raft index.
   */
  dirtyBytes(index: number): number {
    let bytes = index === this.#taken.throughIndex ? 0 : this.#newBytes();
    for (const end of this.#inFlight) bytes += end.bytes;
    return bytes;
  }

  /**
   * Returns views of the added and erased remittance information (notes) that is not yet written to
   * SQLite, oldest first.
   */
  dirtyNotes(): Uint32Array[] {
    const { words, length } = this.#state.notes;
    return [...this.#inFlight.map(({ notes }) => notes), words.subarray(0, length)];
  }

  /**
   * Returns all changes since the previous call as one batch for SQLite, or null if no Raft entry
   * was applied since.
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
   * Records that SQLite has committed all batches of changes up to Raft index `throughIndex`, which
   * must end a batch, and that readers see them. Their transfers may then be evicted from memory.
   */
  writtenBack(throughIndex: number): void {
    const count = this.#inFlight.findIndex((end) => end.throughIndex === throughIndex) + 1;
    invariant(count > 0, 'an unknown write batch was written back');
    this.#written = this.#inFlight[count - 1]!;
    this.#inFlight.splice(0, count);
    this.evict();
    this.#state.requested.dropThrough(this.#written.requested);
  }

  /**
   * Evicts transfers that are already in SQLite while memory holds more than its limit. Call it
   * after each Raft entry too, or each committed batch would cause one long pause for eviction.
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
