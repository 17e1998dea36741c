import { BALANCE_ROW_WORDS, BalanceRowWord, copyBalances, withClosedBit } from '../balance-row.ts';
import { BLOCKED } from '../block.ts';
import { clearFlags, lowHalf, packHalves } from '../fields.ts';
import { type AccountHandle, NO_ACCOUNT } from '../handle.ts';
import { IdIndex, NONE } from '../ids/index.ts';
import type { AllocateWords } from '../ids/row-ring.ts';
import { InvariantError, invariant } from '../invariant.ts';
import { ACCOUNT_ROW_WORDS, AccountRowWord, AccountWord } from '../layout.ts';
import { copy, equal, isHighHalfMax } from '../u128.ts';
import { clearWords, copyU64, WordBuffer } from '../words.ts';
import type { WriteBatch } from '../write-batch.ts';
import { Totals } from './totals.ts';

const PAGE_SHIFT = 12;
const PAGE_ROWS = 1 << PAGE_SHIFT;
const PAGE_MASK = PAGE_ROWS - 1;

/**
 * Size in words of an account's main row in memory (128 bytes, 2 cache lines). The fields that a
 * transfer uses come first. `user_data_128` and `user_data_32` are stored separately.
 */
const HOT_WORDS = 32;
/** Word offsets of the fields in an account's row in memory. */
export const HotWord = {
  id: 0,
  ledger: 4,
  /** The code in the low 16 bits, and AccountFlag bits in the high 16. */
  codeAndFlags: 5,
  latestTransfer: 6,
  transferCount: 8,
  /**
   * Offset, in the array of running totals by ledger and code, of the total that includes this
   * account's balances.
   */
  total: 9,
  /**
   * Offset, in the unit's array of reservations (earmarks), of the amounts that in-flight
   * cross-unit transfers have reserved on this account. 0: it has none.
   */
  earmarks: 10,
  /**
   * Dirty flag: 1 if the account has changed since changes were last collected for the database.
   */
  changed: 11,
  /** The first of the 4 balances, which are consecutive u128. */
  debitsPending: 12,
  debitsPosted: 16,
  creditsPending: 20,
  creditsPosted: 24,
  userData64: 28,
  timestamp: 30,
} as const;
const { codeAndFlags } = HotWord;

/** Returns the AccountFlag bits of the in-memory account at `row` of `page`. */
export function accountFlagsAt(page: Uint32Array, row: number): number {
  return page[row + codeAndFlags]! >>> 16;
}

/** Whether the in-memory account at `row` of `page` has at least one of the AccountFlag `flags`. */
export function accountHas(page: Uint32Array, row: number, flags: number): boolean {
  return (page[row + codeAndFlags]! & (flags << 16)) !== 0;
}

/** Replaces the AccountFlag bits of the in-memory account at `row` of `page`. */
export function setAccountFlags(page: Uint32Array, row: number, flags: number): void {
  page[row + codeAndFlags] = packHalves(lowHalf(page[row + codeAndFlags]!), flags);
}

const COLD_USER_DATA_32 = 4;
const COLD_WORDS = 5;
/** Number of accounts that are prefetched into the CPU cache together. */
const FETCHED_TOGETHER = 64;
/** Sink for prefetched words, because the compiler would remove reads whose values are unused. */
const FETCHED = new Int32Array(FETCHED_TOGETHER);

/**
 * All accounts of a unit, kept permanently in memory as pages of packed rows with a hash index by
 * id.
 */
export class AccountStore {
  readonly #index: IdIndex;
  readonly #pages: Uint32Array[] = [];
  /** Pages with the rarely used fields of each account: `user_data_128` and `user_data_32`. */
  readonly #coldPages: Uint32Array[] = [];
  readonly #changed = new WordBuffer();
  /** The indexes (handles) of each ledger's accounts, ascending. */
  readonly #byLedger = new Map<number, WordBuffer>();
  readonly totals = new Totals();
  #count = 0;
  /** Index of the first account created since changes were last collected for the database. */
  #firstNew = 0;

  constructor(hashSeed: number) {
    this.#index = new IdIndex(hashSeed);
  }

  get count(): number {
    return this.#count;
  }

  get changedCount(): number {
    return this.#changed.length;
  }

  /**
   * Size in words of the new and changed accounts that are waiting to be written to the database.
   */
  get changedWords(): number {
    const added = this.#count - this.#firstNew;
    return added * ACCOUNT_ROW_WORDS + (this.#changed.length - added) * BALANCE_ROW_WORDS;
  }

  get bytes(): number {
    const rowBytes = (HOT_WORDS + COLD_WORDS) * Uint32Array.BYTES_PER_ELEMENT;
    const listedBytes = this.#count * Uint32Array.BYTES_PER_ELEMENT;
    return this.#index.bytes + this.#pages.length * PAGE_ROWS * rowBytes + listedBytes;
  }

  /**
   * Returns the indexes (handles) of a ledger's accounts, ascending. Valid until an account is
   * added or removed.
   */
  ofLedger(ledger: number): Uint32Array {
    const handles = this.#byLedger.get(ledger);
    return handles?.words.subarray(0, handles.length) ?? new Uint32Array(0);
  }

  /** Returns the account whose id is at `at`, or NO_ACCOUNT. */
  find(words: Uint32Array, at: number): AccountHandle {
    return this.#findByHash(this.#index.hashOf(words, at), words, at);
  }

  #findByHash(hash: number, words: Uint32Array, at: number): AccountHandle {
    const index = this.#index;
    for (let slot = index.first(hash); slot !== NONE; slot = index.next(hash, slot)) {
      const handle = (index.valueAt(slot) - 1) as AccountHandle;
      if (this.hasId(handle, words, at)) return handle;
    }
    return NO_ACCOUNT;
  }

  hashOf(words: Uint32Array, at: number): number {
    return this.#index.hashOf(words, at);
  }

  /**
   * Returns the first account whose id has this hash, or NO_ACCOUNT. The caller must compare the
   * full id, because hashes may collide.
   */
  candidate(hash: number): AccountHandle {
    const slot = this.#index.first(hash);
    return slot === NONE ? NO_ACCOUNT : ((this.#index.valueAt(slot) - 1) as AccountHandle);
  }

  hasId(handle: AccountHandle, words: Uint32Array, at: number): boolean {
    const page = this.#pages[handle >>> PAGE_SHIFT]!;
    const row = (handle & PAGE_MASK) * HOT_WORDS;
    return (
      page[row] === words[at] &&
      page[row + 1] === words[at + 1] &&
      page[row + 2] === words[at + 2] &&
      page[row + 3] === words[at + 3]
    );
  }

  /** Prefetches the index slot for `hash` into the CPU cache. The returned word has no meaning. */
  touchSlot(hash: number): number {
    return this.#index.touch(hash);
  }

  /** Prefetches the account's row into the CPU cache. The returned word has no meaning. */
  touch(handle: AccountHandle): number {
    const page = this.#pages[handle >>> PAGE_SHIFT]!;
    const row = (handle & PAGE_MASK) * HOT_WORDS;
    return page[row]! ^ page[row + HotWord.creditsPosted]!;
  }

  /**
   * Returns the array (page) that holds the account's packed fields, starting at
   * `offsetOf(handle)`.
   */
  pageOf(handle: AccountHandle): Uint32Array {
    return this.#pages[handle >>> PAGE_SHIFT]!;
  }

  offsetOf(handle: AccountHandle): number {
    return (handle & PAGE_MASK) * HOT_WORDS;
  }

  /** Returns one word of the account's packed fields. `word` is the field's offset (HotWord). */
  wordOf(handle: AccountHandle, word: number): number {
    return this.pageOf(handle)[this.offsetOf(handle) + word]!;
  }

  ledgerOf(handle: AccountHandle): number {
    return this.wordOf(handle, HotWord.ledger);
  }

  /** Creates an account with zero balances from the record at `at`, whose id must be new. */
  create(record: Uint32Array, at: number, timestampLo: number, timestampHi: number): AccountHandle {
    const handle = this.#append(record, at);
    const page = this.pageOf(handle);
    const row = this.offsetOf(handle);
    page.fill(0, row + HotWord.debitsPending, row + HotWord.userData64);
    page[row + HotWord.timestamp] = timestampLo;
    page[row + HotWord.timestamp + 1] = timestampHi;
    clearWords(page, row + HotWord.latestTransfer, 2);
    page[row + HotWord.transferCount] = 0;
    this.markChanged(handle);
    return handle;
  }

  /**
   * Rolls back a failed chain of linked operations: drops the accounts from index `count` on, and
   * truncates the list of dirty accounts to `changedCount`.
   */
  removeFrom(count: number, changedCount: number): void {
    while (this.#count > count) {
      this.#count -= 1;
      const handle = this.#count as AccountHandle;
      this.#index.removeAt(this.#slotOf(handle));
      const page = this.pageOf(handle);
      const row = this.offsetOf(handle);
      page[row + HotWord.changed] = 0;
      this.totals.removeAccount(page[row + HotWord.total]!);
      const handles = this.#byLedger.get(page[row + HotWord.ledger]!)!;
      handles.truncate(handles.length - 1);
    }
    this.#changed.truncate(changedCount);
  }

  /**
   * Marks the account as dirty. Every change must call this, or it is never written to the
   * database.
   */
  markChanged(handle: AccountHandle): void {
    const page = this.#pages[handle >>> PAGE_SHIFT]!;
    const at = (handle & PAGE_MASK) * HOT_WORDS + HotWord.changed;
    if (page[at] !== 0) return;
    page[at] = 1;
    this.#changed.push(handle);
  }

  /**
   * Copies the account, as clients see it, to `out` at `to`. With `whole`, also copies the internal
   * fields that the database stores after it: latest transfer, transfer count and index.
   */
  copyOut(handle: AccountHandle, out: Uint32Array, to: number, whole: boolean): void {
    const page = this.pageOf(handle);
    const row = this.offsetOf(handle);
    copy(page, row + HotWord.id, out, to + AccountWord.id);
    copyBalances(page, row + HotWord.debitsPending, out, to + AccountWord.debitsPending);
    const cold = this.#coldPages[handle >>> PAGE_SHIFT]!;
    copy(cold, (handle & PAGE_MASK) * COLD_WORDS, out, to + AccountWord.userData128);
    copyU64(page, row + HotWord.userData64, out, to + AccountWord.userData64);
    out[to + AccountWord.userData32] = this.userData32Of(handle);
    out[to + AccountWord.reserved] = 0;
    out[to + AccountWord.ledger] = page[row + HotWord.ledger]!;
    out[to + AccountWord.codeAndFlags] = page[row + HotWord.codeAndFlags]!;
    copyU64(page, row + HotWord.timestamp, out, to + AccountWord.timestamp);
    if (!whole) return;
    copyU64(page, row + HotWord.latestTransfer, out, to + AccountRowWord.latestTransfer);
    out[to + AccountRowWord.transferCount] = page[row + HotWord.transferCount]!;
    out[to + AccountRowWord.handle] = handle;
  }

  userData32Of(handle: AccountHandle): number {
    const cold = this.#coldPages[handle >>> PAGE_SHIFT]!;
    return cold[(handle & PAGE_MASK) * COLD_WORDS + COLD_USER_DATA_32]!;
  }

  /** Whether the account is a clearing account, which represents the accounts of another unit. */
  isClearing(handle: AccountHandle): boolean {
    return isHighHalfMax(this.pageOf(handle), this.offsetOf(handle) + HotWord.id);
  }

  hasUserData128(handle: AccountHandle, words: Uint32Array, at: number): boolean {
    const cold = this.#coldPages[handle >>> PAGE_SHIFT]!;
    return equal(cold, (handle & PAGE_MASK) * COLD_WORDS, words, at);
  }

  /**
   * Returns the first account created at or after the timestamp (`lo`, `hi`), or `count` if there
   * is none. A binary search, because handles ascend with time.
   */
  firstFrom(lo: number, hi: number): AccountHandle {
    let from = 0;
    let end = this.#count;
    while (from < end) {
      const middle = (from + ((end - from) >>> 1)) as AccountHandle;
      const page = this.pageOf(middle);
      const at = this.offsetOf(middle) + HotWord.timestamp;
      if (page[at + 1]! < hi || (page[at + 1] === hi && page[at]! < lo)) from = middle + 1;
      else end = middle;
    }
    return from as AccountHandle;
  }

  /**
   * Returns what the database must store since the last call: full rows for new accounts, and
   * balances for changed ones. Clears their dirty flags. `allocate` supplies the array for the
   * balances.
   */
  takeChanged(
    allocate: AllocateWords = (words) => new Uint32Array(words),
  ): Pick<WriteBatch, 'accounts' | 'balances'> {
    const added = this.#count - this.#firstNew;
    const accounts = new Uint32Array(added * ACCOUNT_ROW_WORDS);
    for (let i = 0; i < added; i += 1) {
      this.copyOut((this.#firstNew + i) as AccountHandle, accounts, i * ACCOUNT_ROW_WORDS, true);
      // The freeze flags are not stored, but derived at startup from the freezes in force.
      clearFlags(accounts, i * ACCOUNT_ROW_WORDS, BLOCKED);
    }
    const { length } = this.#changed;
    const balances = allocate((length - added) * BALANCE_ROW_WORDS);
    let to = 0;
    for (let from = 0; from < length; from += FETCHED_TOGETHER) {
      to = this.#takeBalances(from, Math.min(length, from + FETCHED_TOGETHER), balances, to);
    }
    invariant(to === balances.length, 'changes of accounts were counted wrongly');
    this.#changed.truncate(0);
    this.#firstNew = this.#count;
    return { accounts, balances };
  }

  /**
   * Packs the balances of entries `from` to `end` of the list of dirty accounts into `out` at `to`,
   * for the database, and returns the offset after them. The first loop prefetches the accounts, so
   * that their cache misses overlap.
   */
  #takeBalances(from: number, end: number, out: Uint32Array, to: number): number {
    const changed = this.#changed.words;
    for (let i = from; i < end; i += 1) {
      const page = this.#pages[changed[i]! >>> PAGE_SHIFT]!;
      const row = (changed[i]! & PAGE_MASK) * HOT_WORDS;
      FETCHED[i - from] =
        page[row + HotWord.codeAndFlags]! ^ page[row + HotWord.creditsPosted + 3]!;
      page[row + HotWord.changed] = 0;
    }
    for (let i = from; i < end; i += 1) {
      const handle = changed[i]!;
      if (handle >= this.#firstNew) continue;
      const page = this.#pages[handle >>> PAGE_SHIFT]!;
      const row = (handle & PAGE_MASK) * HOT_WORDS;
      out[to + BalanceRowWord.handle] = handle;
      out[to + BalanceRowWord.transferCount] = page[row + HotWord.transferCount]!;
      out[to + BalanceRowWord.latestTransfer] = page[row + HotWord.latestTransfer]!;
      out[to + BalanceRowWord.latestTransfer + 1] = withClosedBit(
        page[row + HotWord.latestTransfer + 1]!,
        page[row + HotWord.codeAndFlags]!,
      );
      copyBalances(page, row + HotWord.debitsPending, out, to + BalanceRowWord.balances);
      to += BALANCE_ROW_WORDS;
    }
    return to;
  }

  /**
   * Sizes the index of an empty store for `count` accounts, so that it need not grow while loading.
   */
  reserve(count: number): void {
    this.#index.reserve(count);
  }

  /** Loads packed accounts from the database, which must come in order of creation. */
  load(rows: Uint32Array): void {
    const index = this.#index;
    const step = FETCHED_TOGETHER * ACCOUNT_ROW_WORDS;
    for (let from = 0; from < rows.length; from += step) {
      const end = Math.min(rows.length, from + step);
      let count = 0;
      for (let at = from; at < end; at += ACCOUNT_ROW_WORDS)
        FETCHED[count++] = index.hashOf(rows, at);
      for (let i = 0; i < count; i += 1) FETCHED[i] = index.touch(FETCHED[i]!);
      for (let at = from; at < end; at += ACCOUNT_ROW_WORDS) this.#loadOne(rows, at);
    }
  }

  #loadOne(rows: Uint32Array, at: number): void {
    const stored = rows[at + AccountRowWord.handle];
    if (stored !== this.#count) {
      throw new InvariantError(`stored account ${stored} is loaded at index ${this.#count}`);
    }
    const handle = this.#append(rows, at);
    const page = this.pageOf(handle);
    const row = this.offsetOf(handle);
    this.#firstNew = this.#count;
    copyBalances(rows, at + AccountWord.debitsPending, page, row + HotWord.debitsPending);
    copyU64(rows, at + AccountWord.timestamp, page, row + HotWord.timestamp);
    copyU64(rows, at + AccountRowWord.latestTransfer, page, row + HotWord.latestTransfer);
    page[row + HotWord.transferCount] = rows[at + AccountRowWord.transferCount]!;
    this.totals.addBalances(page[row + HotWord.total]!, page, row + HotWord.debitsPending);
  }

  #slotOf(handle: AccountHandle): number {
    const index = this.#index;
    const hash = index.hashOf(this.pageOf(handle), this.offsetOf(handle) + HotWord.id);
    let slot = index.first(hash);
    while (slot !== NONE && index.valueAt(slot) !== handle + 1) slot = index.next(hash, slot);
    return slot;
  }

  /**
   * Adds an account with the record's fields. The caller must set its balances, timestamp, latest
   * transfer and transfer count.
   */
  #append(record: Uint32Array, at: number): AccountHandle {
    const handle = this.#count as AccountHandle;
    if (handle >>> PAGE_SHIFT === this.#pages.length) {
      this.#pages.push(new Uint32Array(PAGE_ROWS * HOT_WORDS));
      this.#coldPages.push(new Uint32Array(PAGE_ROWS * COLD_WORDS));
    }
    const hash = this.#index.hashOf(record, at);
    invariant(this.#findByHash(hash, record, at) < 0, 'two accounts have one id');
    this.#index.add(hash, handle + 1);
    const page = this.pageOf(handle);
    const row = this.offsetOf(handle);
    copy(record, at + AccountWord.id, page, row + HotWord.id);
    const cold = this.#coldPages[handle >>> PAGE_SHIFT]!;
    copy(record, at + AccountWord.userData128, cold, (handle & PAGE_MASK) * COLD_WORDS);
    copyU64(record, at + AccountWord.userData64, page, row + HotWord.userData64);
    cold[(handle & PAGE_MASK) * COLD_WORDS + COLD_USER_DATA_32] =
      record[at + AccountWord.userData32]!;
    page[row + HotWord.earmarks] = 0;
    const ledger = record[at + AccountWord.ledger]!;
    page[row + HotWord.ledger] = ledger;
    if (!this.#byLedger.has(ledger)) this.#byLedger.set(ledger, new WordBuffer());
    this.#byLedger.get(ledger)!.push(handle);
    page[row + HotWord.codeAndFlags] = record[at + AccountWord.codeAndFlags]!;
    page[row + HotWord.total] = this.totals.addAccount(record, at);
    this.#count = handle + 1;
    return handle;
  }
}
