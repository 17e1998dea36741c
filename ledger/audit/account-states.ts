import { SEALED_ACCOUNT_WORDS, SealedAccountWord } from '../audit-layout.ts';
import { codeOf } from '../fields.ts';
import { IdIndex, NONE } from '../ids/index.ts';
import { AccountWord, type RECORD_WORDS } from '../layout.ts';
import { isHighHalfMax } from '../u128.ts';
import { copyRecord, copyWords } from '../words.ts';

const PAGE_SHIFT = 12;
const PAGE_STATES = 1 << PAGE_SHIFT;
const PAGE_MASK = PAGE_STATES - 1;
const UNIT_SHIFT = 16;

/**
 * Copies one account's packed state (id, balances, posting count, hash chain head). A state is 32
 * words like a transfer record, so this reuses that unrolled copy, which is 3 times as fast as a
 * loop.
 */
export const copyState: typeof SEALED_ACCOUNT_WORDS extends typeof RECORD_WORDS
  ? typeof copyRecord
  : never = copyRecord;

/**
 * The audit log's in-memory state (balances, posting count, hash chain head) of every account of a
 * unit. Accounts are numbered from 0 in order of creation.
 */
export class AccountStates {
  readonly #index: IdIndex;
  readonly #pages: Uint32Array[] = [];
  /** Bitmap by account number: the accounts that have changed since the last `takeChanged`. */
  #changed = new Int32Array(PAGE_STATES / 32);
  #changedCount = 0;
  #count = 0;
  /** Sink for the results of prefetching reads, which the compiler would otherwise drop. */
  touched = 0;

  /**
   * `hashSeed` seeds the hash table of ids, so that whoever doesn't know it can't choose ids that
   * collide.
   */
  constructor(hashSeed: number) {
    this.#index = new IdIndex(hashSeed);
  }

  get count(): number {
    return this.#count;
  }

  hashOf(id: Uint32Array, at: number): number {
    return this.#index.hashOf(id, at);
  }

  /**
   * Prefetches account states into the CPU cache. Replaces each of the first `count` id hashes by
   * the number of an account with that hash (nearly always the right one), or by -1 if there is
   * none. Each step is a short loop over all hashes, so that the cache misses overlap.
   */
  lookAhead(hashes: Int32Array, count: number): void {
    const index = this.#index;
    const pages = this.#pages;
    let touched = 0;
    for (let i = 0; i < count; i += 1) touched ^= index.touch(hashes[i]!);
    for (let i = 0; i < count; i += 1) {
      const slot = index.first(hashes[i]!);
      hashes[i] = slot === NONE ? -1 : index.valueAt(slot) - 1;
    }
    for (let i = 0; i < count; i += 1) {
      const account = hashes[i]!;
      if (account < 0) continue;
      const page = pages[account >>> PAGE_SHIFT]!;
      const at = (account & PAGE_MASK) * SEALED_ACCOUNT_WORDS;
      // Pages are not aligned, so a state spans 3 cache lines.
      touched ^=
        page[at]! ^ page[at + SEALED_ACCOUNT_WORDS / 2]! ^ page[at + SEALED_ACCOUNT_WORDS - 1]!;
    }
    this.touched = touched;
  }

  get bytes(): number {
    const pageBytes = PAGE_STATES * SEALED_ACCOUNT_WORDS * 4;
    return this.#index.bytes + this.#pages.length * pageBytes + this.#changed.byteLength;
  }

  /** Returns the number of the account with the id at `id[at]`, or -1 if there is none. */
  find(id: Uint32Array, at: number): number {
    const index = this.#index;
    const hash = index.hashOf(id, at);
    for (let slot = index.first(hash); slot !== NONE; slot = index.next(hash, slot)) {
      const account = index.valueAt(slot) - 1;
      if (this.hasId(account, id, at)) return account;
    }
    return -1;
  }

  pageOf(account: number): Uint32Array {
    return this.#pages[account >>> PAGE_SHIFT]!;
  }

  offsetOf(account: number): number {
    return (account & PAGE_MASK) * SEALED_ACCOUNT_WORDS;
  }

  markChanged(account: number): void {
    const bits = this.#changed[account >>> 5]!;
    this.#changedCount += (~bits >>> account) & 1;
    this.#changed[account >>> 5] = bits | (1 << account);
  }

  /**
   * Returns the numbers of the accounts that are new or have changed since the last call, in
   * ascending order.
   */
  takeChanged(): Uint32Array {
    const changed = new Uint32Array(this.#changedCount);
    for (let word = 0, length = 0; length < changed.length; word += 1) {
      for (let bits = this.#changed[word]!; bits !== 0; bits &= bits - 1) {
        changed[length] = word * 32 + 31 - Math.clz32(bits & -bits);
        length += 1;
      }
    }
    this.#changed.fill(0);
    this.#changedCount = 0;
    return changed;
  }

  /**
   * Copies the states of the accounts with the given numbers to the start of `buffer`, and returns
   * the filled range.
   */
  copyOf(accounts: Uint32Array, buffer: Uint32Array): Uint32Array {
    const states = buffer.subarray(0, accounts.length * SEALED_ACCOUNT_WORDS);
    for (let i = 0; i < accounts.length; i += 1) {
      const account = accounts[i]!;
      copyState(this.pageOf(account), this.offsetOf(account), states, i * SEALED_ACCOUNT_WORDS);
    }
    return states;
  }

  /**
   * Adds an account with zero balances from its `account` record, and returns its number. The
   * caller sets the head of its hash chain.
   */
  create(record: Uint32Array, at: number): number {
    const account = this.#append(record, at + AccountWord.id);
    const page = this.pageOf(account);
    const to = this.offsetOf(account);
    copyWords(record, at + AccountWord.id, page, to + SealedAccountWord.id, 4);
    const isClearing = isHighHalfMax(record, at + AccountWord.id);
    const unit = isClearing ? record[at + AccountWord.id]! >>> UNIT_SHIFT : 0;
    const code = codeOf(record, at);
    page[to + SealedAccountWord.ledger] = record[at + AccountWord.ledger]!;
    page[to + SealedAccountWord.codeAndUnit] = (unit << UNIT_SHIFT) | code;
    return account;
  }

  load(states: Uint32Array, at: number): void {
    const account = this.#append(states, at + SealedAccountWord.id);
    copyState(states, at, this.pageOf(account), this.offsetOf(account));
  }

  #append(id: Uint32Array, at: number): number {
    const account = this.#count;
    if (account >>> PAGE_SHIFT === this.#pages.length) {
      this.#pages.push(new Uint32Array(PAGE_STATES * SEALED_ACCOUNT_WORDS));
    }
    if (account >>> 5 === this.#changed.length) {
      const grown = new Int32Array(this.#changed.length * 2);
      grown.set(this.#changed);
      this.#changed = grown;
    }
    this.#index.add(this.#index.hashOf(id, at), account + 1);
    this.markChanged(account);
    this.#count += 1;
    return account;
  }

  hasId(account: number, id: Uint32Array, at: number): boolean {
    const page = this.#pages[account >>> PAGE_SHIFT]!;
    const to = (account & PAGE_MASK) * SEALED_ACCOUNT_WORDS;
    return (
      page[to] === id[at] &&
      page[to + 1] === id[at + 1] &&
      page[to + 2] === id[at + 2] &&
      page[to + 3] === id[at + 3]
    );
  }
}
