import { type AccountHandle, NO_ACCOUNT, type OpenSlot } from '../handle.ts';
import type { KnownIds } from '../ids/id-status.ts';
import { COMPLETE_ITEM_WORDS, OpenRowWord, TransferWord } from '../layout.ts';
import { mayBeInAnyUnit } from '../spread.ts';
import { readSafeU64 } from '../words.ts';
import type { AccountStore } from './account-store.ts';
import type { Channel, Channels } from './channels.ts';
import type { Earmarks } from './earmarks.ts';

/**
 * Number of transfers whose accounts are prefetched into the CPU cache together. What they touch
 * fits one core's cache.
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
 * Software prefetching: finds the accounts and id hashes of the next transfers in short loops, so
 * that their cache misses overlap. One at a time, those misses would be most of a transfer's cost.
 * Looking ahead is safe because no transfer creates an account that a client may name.
 */
export class LookAhead {
  /**
   * The accounts of the prefetched transfers: transfer i's debit account at 2i, and its credit
   * account at 2i + 1. NO_ACCOUNT if it is not in this unit.
   */
  readonly handles = new Int32Array(2 * LOOK_AHEAD_EVENTS);
  /** The hash of each prefetched transfer's id. */
  readonly hashes = new Int32Array(LOOK_AHEAD_EVENTS);
  readonly #accountHashes = new Int32Array(2 * LOOK_AHEAD_EVENTS);
  readonly #slots = new Int32Array(LOOK_AHEAD_EVENTS);
  /** Sink for prefetched words, because the compiler would remove reads whose values are unused. */
  touched = 0;

  /**
   * Prefetches the accounts of `count` transfer records, `stride` words apart from `from` on, into
   * the CPU cache. Stores the accounts found in `handles`, and the transfer ids' hashes in
   * `hashes`.
   */
  fill(state: Prefetched, words: Uint32Array, from: number, count: number, stride: number): void {
    this.#hash(state, words, from, count, stride);
    this.#touchSlots(state, count);
    this.#findCandidates(state, count);
    this.#touchAccounts(state, count);
    this.#checkIds(state, words, from, count, stride);
  }

  /**
   * Prefetches into the CPU cache the in-flight cross-unit transfers that are about to commit or
   * abort, named by `count` log items from `from` on. Stores their accounts in `handles`, and their
   * ids' hashes in `hashes`.
   */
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
    const slots = this.#slots;
    let touched = 0;
    handles.fill(NO_ACCOUNT, 0, 2 * count);
    for (let i = 0, at = from; i < count; i += 1, at += COMPLETE_ITEM_WORDS) {
      slots[i] = channels.findOpen(channel, readSafeU64(words, at));
    }
    for (let i = 0; i < count; i += 1) {
      if (slots[i]! >= 0) touched ^= pool.touch(slots[i]! as OpenSlot);
    }
    for (let i = 0; i < count; i += 1) {
      const slot = slots[i]! as OpenSlot;
      if (slot < 0) continue;
      const id = pool.offsetOf(slot) + OpenRowWord.record + TransferWord.id;
      hashes[i] = ids.hashOf(pool.pageOf(slot), id);
      handles[2 * i] = pool.accountOf(slot, true);
      handles[2 * i + 1] = pool.accountOf(slot, false);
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
   * Prefetches the index slots of the accounts and ids. It must not branch on what it reads,
   * because a misprediction would stall on that read and restart the others.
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
 * Returns the hash of the account id at `at`, or 0 if it can't be in this unit, so that looking it
 * up causes no cache miss.
 */
function hashIfHere(state: Prefetched, words: Uint32Array, at: number): number {
  const mayBeHere = Number(state.owns(words, at)) | Number(mayBeInAnyUnit(words, at));
  return state.accounts.hashOf(words, at) & (0 - mayBeHere);
}
