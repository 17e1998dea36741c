/**
 * This folder is the machine's side of the border to its books, the database that holds a unit's
 * state as of one index. It does no I/O. server/core/books/books.ts is the contract of the other
 * side.
 *
 * Changes leave in folds. A fold has all that whole entries have changed since the fold before, and
 * each account once, however often it changed. So a busy account costs one row in a fold. The
 * caller commits folds in order and reports each with `writtenBack`. Only then may its rows leave
 * memory, so that every row can be found in memory or in the books at any time. `dirtyBytes`
 * tells the caller when to fold, and when to hold back.
 *
 * State comes back in two ways. At a start load.ts reads the accounts, the seals and all that is
 * still open, and derives what is not stored, such as earmarks. Transfers stay in the books, and
 * the log replays the newer entries. Before each entry missing.ts lists the ids and rows that apply
 * may need and memory can't tell. That list must cover every look-up of every rule, so a rule that
 * looks up something new needs a line there. dirty-rows.ts and dirty-account-rows.ts give
 * reads the rows that the books lack so far.
 *
 * trial-balance.ts adds up the seals that all units have made of one epoch (state/seals.ts). It
 * checks that debits equal credits in each unit, and that the clearing accounts of two units differ
 * by exactly the crossings that were open at that cut (settle-cut.ts).
 */

import type { Horizon } from '../horizon.ts';
import type { RoomFor } from '../ids/row-ring.ts';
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

/** A fold ended here. */
interface Mark {
  readonly throughIndex: number;
  /** The rows and burnt ids after the fold begin with these serials. */
  readonly rows: number;
  readonly burnt: number;
  /** The next requested amount has this serial. */
  readonly requested: number;
  /** The fold took so many bytes to the books; 0 once they have it. */
  readonly bytes: number;
  /** These are the fold's notes and erasures, for reads until the books have them. */
  readonly notes: Uint32Array;
}

/**
 * Index, term, digest and time take so many bytes, so that even a fold of refusals weighs
 * something.
 */
const POSITION_BYTES = 64;

const NO_NOTES = new Uint32Array(0);

/** The machine stands here in the log. */
export interface Position {
  readonly index: number;
  readonly term: number;
  readonly lastTimestamp: bigint;
}

/** Takes folds off the state, and lets rows leave memory once the books have them. */
export class WriteBack {
  readonly #state: LedgerState;
  /**
   * `#taken` is the last fold taken; `#underWay` are those that the books don't have yet, oldest
   * first.
   */
  #taken: Mark;
  #underWay: Mark[] = [];
  #folded: Mark;
  #slotsTaken: boolean;
  #horizonTaken: Horizon | null;

  constructor(state: LedgerState, index: number) {
    this.#state = state;
    this.#taken = {
      throughIndex: index,
      rows: 0,
      burnt: 0,
      requested: 0,
      bytes: 0,
      notes: NO_NOTES,
    };
    this.#folded = this.#taken;
    this.#slotsTaken = state.slots !== null;
    this.#horizonTaken = state.ids.horizon;
  }

  /** The first row that the books don't have has this serial. */
  get firstDirty(): number {
    return this.#folded.rows;
  }

  /** The books don't have so many bytes yet, taken or not. */
  dirtyBytes(index: number): number {
    let bytes = index === this.#taken.throughIndex ? 0 : this.#newBytes();
    for (const mark of this.#underWay) bytes += mark.bytes;
    return bytes;
  }

  /** Gives views of the notes and erasures that the books don't have yet, oldest first. */
  dirtyNotes(): Uint32Array[] {
    const { words, length } = this.#state.notes;
    return [...this.#underWay.map(({ notes }) => notes), words.subarray(0, length)];
  }

  /** Takes everything since the last fold; null: no entry was applied since. */
  take({ index, term, lastTimestamp }: Position, roomForRows?: RoomFor): WriteBatch | null {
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
      ...accounts.takeChanged(roomForRows),
      transfers: ids.rows.copyFrom(this.#taken.rows, roomForRows),
      pendings: pendings.take(),
      requested: requested.copyFrom(this.#taken.requested),
      history: history.take(),
      failedIds: ids.burnt.copyFrom(this.#taken.burnt),
      ...channels.takeChanges(),
      seals: seals.takeFresh(),
      events: events.rows.take(roomForRows),
      notes: notes.take(roomForRows),
      keyGeneration,
      horizon: ids.horizon === this.#horizonTaken ? undefined : ids.horizon?.words.slice(),
    };
    this.#horizonTaken = ids.horizon;
    this.#slotsTaken = slots !== null;
    this.#taken = {
      throughIndex: index,
      rows: ids.rows.end,
      burnt: ids.burnt.end,
      requested: requested.end,
      bytes,
      notes: batch.notes.length === 0 ? NO_NOTES : batch.notes.slice(),
    };
    this.#underWay.push(this.#taken);
    return batch;
  }

  /** The books have all up to `throughIndex`, the end of a fold taken, and readers see it. */
  writtenBack(throughIndex: number): void {
    const count = this.#underWay.findIndex((mark) => mark.throughIndex === throughIndex) + 1;
    invariant(count > 0, 'the books hold a fold that was not taken');
    this.#folded = this.#underWay[count - 1]!;
    this.#underWay.splice(0, count);
    this.evict();
    this.#state.requested.dropThrough(this.#folded.requested);
  }

  /** Call this after each entry too, or the end of a fold would drop all its rows in one pause. */
  evict(): void {
    this.#state.ids.evict(this.#folded.rows, this.#folded.burnt);
  }

  #newBytes(): number {
    const { accounts, ids, channels, history, pendings, requested, slots } = this.#state;
    const { events, notes, seals } = this.#state;
    const words =
      accounts.changedWords +
      (ids.rows.end - this.#taken.rows) * TRANSFER_ROW_WORDS +
      (ids.burnt.end - this.#taken.burnt) * FAILED_ID_ROW_WORDS +
      (requested.end - this.#taken.requested) * REQUESTED_ROW_WORDS +
      events.length +
      notes.length +
      history.length +
      pendings.length;
    const slotBytes = slots !== null && !this.#slotsTaken ? SLOT_COUNT * 2 : 0;
    return (
      POSITION_BYTES + words * WORD_BYTES + channels.changedBytes + slotBytes + seals.freshBytes
    );
  }
}
