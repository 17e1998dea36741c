import { type AccountHandle, NO_ACCOUNT, type OpenPlace } from '../handle.ts';
import type { KnownIds } from '../ids/id-status.ts';
import { COMPLETE_ITEM_WORDS, OpenRowWord, TransferWord } from '../layout.ts';
import { mayBeInAnyUnit } from '../spread.ts';
import { readSafeU64 } from '../words.ts';
import type { AccountStore } from './account-store.ts';
import type { Channel, Channels } from './channels.ts';
import type { Earmarks } from './earmarks.ts';

/**
 * This many events are looked ahead at together: all that they touch fits in a core's own cache.
 */
export const LOOK_AHEAD_EVENTS = 256;

/** The parts of the ledger's state that are prefetched into the CPU cache. */
interface Prefetched {
  readonly accounts: AccountStore;
  readonly channels: Channels;
  readonly earmarks: Earmarks;
  readonly ids: KnownIds;
  owns(words: Uint32Array, at: number): boolean;
}

/**
 * Finds the accounts of the next events and the hashes of their ids, one short loop a step, so that
 * the processor waits for the memory of many events side by side: one after the other, this waiting
 * is most of what a transfer takes. No transfer creates an account that another could name.
 */
export class LookAhead {
  /**
   * The debit account of event i is handles[2 * i], and the credit account is handles[2 * i + 1].
   * NO_ACCOUNT stands for none.
   */
  readonly handles = new Int32Array(2 * LOOK_AHEAD_EVENTS);
  /** These are the hashes of the transfers' ids. */
  readonly hashes = new Int32Array(LOOK_AHEAD_EVENTS);
  readonly #accountHashes = new Int32Array(2 * LOOK_AHEAD_EVENTS);
  readonly #places = new Int32Array(LOOK_AHEAD_EVENTS);
  /**
   * Reads that are made only to bring a line into the cache must have a use, or the compiler drops
   * them.
   */
  touched = 0;

  /** Looks at `count` records, which lie `stride` words apart from the one at `from` on. */
  fill(state: Prefetched, words: Uint32Array, from: number, count: number, stride: number): void {
    this.#hash(state, words, from, count, stride);
    this.#touchSlots(state, count);
    this.#findCandidates(state, count);
    this.#touchAccounts(state, count);
    this.#checkIds(state, words, from, count, stride);
  }

  /** Looks at the open crossings that the items of a Complete name, from the one at `from` on. */
  touchOpen(
    state: Prefetched,
    channel: Channel,
    words: Uint32Array,
    from: number,
    count: number,
  ): void {
    const { channels, ids } = state;
    const { pool } = channels;
    const { handles, hashes } = this;
    const places = this.#places;
    let touched = 0;
    handles.fill(NO_ACCOUNT, 0, 2 * count);
    for (let i = 0, at = from; i < count; i += 1, at += COMPLETE_ITEM_WORDS) {
      places[i] = channels.findOpen(channel, readSafeU64(words, at));
    }
    for (let i = 0; i < count; i += 1) {
      if (places[i]! >= 0) touched ^= pool.touch(places[i]! as OpenPlace);
    }
    for (let i = 0; i < count; i += 1) {
      const place = places[i]! as OpenPlace;
      if (place < 0) continue;
      const id = pool.offsetOf(place) + OpenRowWord.record + TransferWord.id;
      hashes[i] = ids.hashOf(pool.pageOf(place), id);
      handles[2 * i] = pool.accountOf(place, true);
      handles[2 * i + 1] = pool.accountOf(place, false);
    }
    for (let i = 0; i < count; i += 1) touched ^= ids.touchSlot(hashes[i]!);
    this.touched = touched;
    this.#touchAccounts(state, count);
  }

  #hash(state: Prefetched, words: Uint32Array, from: number, count: number, stride: number): void {
    const { hashes } = this;
    const accountHashes = this.#accountHashes;
    for (let i = 0, at = from; i < count; i += 1, at += stride) {
      accountHashes[2 * i] = hashIfHere(state, words, at + TransferWord.debitAccountId);
      accountHashes[2 * i + 1] = hashIfHere(state, words, at + TransferWord.creditAccountId);
      hashes[i] = state.ids.hashOf(words, at + TransferWord.id);
    }
  }

  /**
   * This loop only reads. A branch on what is read, taken wrongly, would wait for that read and
   * start all others anew.
   */
  #touchSlots({ accounts, ids }: Prefetched, count: number): void {
    const { hashes } = this;
    const accountHashes = this.#accountHashes;
    let touched = 0;
    for (let i = 0; i < 2 * count; i += 1) touched ^= accounts.touchSlot(accountHashes[i]!);
    for (let i = 0; i < count; i += 1) touched ^= ids.touchSlot(hashes[i]!);
    this.touched = touched;
  }

  #findCandidates({ accounts }: Prefetched, count: number): void {
    const { handles } = this;
    const accountHashes = this.#accountHashes;
    for (let i = 0; i < 2 * count; i += 1) handles[i] = accounts.candidate(accountHashes[i]!);
  }

  #touchAccounts({ accounts, channels, earmarks }: Prefetched, count: number): void {
    const { handles } = this;
    let touched = 0;
    for (let i = 0; i < 2 * count; i += 1) {
      const handle = handles[i]! as AccountHandle;
      if (handle >= 0) touched ^= accounts.touch(handle);
    }
    for (let i = 0; i < 2 * count && channels.pool.count > 0; i += 1) {
      const handle = handles[i]! as AccountHandle;
      if (handle >= 0) touched ^= earmarks.touch(handle);
    }
    this.touched = touched;
  }

  #checkIds(
    { accounts }: Prefetched,
    words: Uint32Array,
    from: number,
    count: number,
    stride: number,
  ): void {
    const { handles } = this;
    for (let i = 0, at = from; i < count; i += 1, at += stride) {
      const debitAt = at + TransferWord.debitAccountId;
      const creditAt = at + TransferWord.creditAccountId;
      const debit = handles[2 * i]! as AccountHandle;
      const credit = handles[2 * i + 1]! as AccountHandle;
      if (debit >= 0 && !accounts.hasId(debit, words, debitAt)) {
        handles[2 * i] = accounts.find(words, debitAt);
      }
      if (credit >= 0 && !accounts.hasId(credit, words, creditAt)) {
        handles[2 * i + 1] = accounts.find(words, creditAt);
      }
    }
  }
}

/**
 * All ids of other units get the hash 0, so that looking for them costs no miss of the cache. Every
 * unit has clearing and spread accounts, whatever their slots.
 */
function hashIfHere(state: Prefetched, words: Uint32Array, at: number): number {
  const mayBeHere = Number(state.owns(words, at)) | Number(mayBeInAnyUnit(words, at));
  return state.accounts.hashOf(words, at) & (0 - mayBeHere);
}
