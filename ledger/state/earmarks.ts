import type { AccountHandle } from '../handle.ts';
import { AccountFlag, BALANCES_WORDS } from '../layout.ts';
import { addCapped, addToSum, takeFromSum } from '../u128.ts';
import { copyWords, WordBuffer } from '../words.ts';
import { type AccountStore, accountFlagsAt, HotWord, setAccountFlags } from './account-store.ts';

/**
 * Word offsets in an account's earmarks: what open cross-unit transfers may still do to it. Its
 * debit headroom is its posted credits minus all its debits, and its credit headroom the reverse.
 * Limits and balancing depend on these. Each sum is a u160.
 */
export const EarmarkWord = {
  /**
   * The total (u160) by which open cross-unit transfers may lower the account's headroom for
   * debits.
   */
  lowersDebitHeadroom: 0,
  lowersCreditHeadroom: 5,
  /**
   * The total (u160) by which open cross-unit transfers may raise the account's headroom for
   * debits.
   */
  raisesDebitHeadroom: 10,
  raisesCreditHeadroom: 15,
  /** Number of sides of open cross-unit transfers on the account. */
  sides: 20,
  /**
   * Number of open cross-unit transfers that close or reopen the account, or set or lift a block
   * (freeze) on it.
   */
  closers: 21,
  /**
   * Number of open balancing transfers that take the account's entire headroom, which therefore
   * must not change.
   */
  sweeps: 22,
  /**
   * Number of open `balancingDebit` transfers that got their full requested amount, so the
   * account's debit headroom must not go negative.
   */
  debitFloors: 23,
  creditFloors: 24,
  /**
   * Ticket of the waiting request that has priority on the account during this entry, possibly with
   * the bit EXCLUSIVE. 0: none.
   */
  priority: 25,
  /** Number of sides of open new transfers on the account that have no `reservation` row. */
  newSides: 26,
} as const;
const EARMARK_WORDS = 27;
/** Number of leading words of an account's row that the transfer rules read. */
const VIEW_WORDS = HotWord.debitsPending + BALANCES_WORDS;

interface Owner {
  readonly accounts: AccountStore;
  readonly isSerializable: boolean;
}

/**
 * The escrow reservations (earmarks) of open cross-unit transfers, summed per account. No balance
 * shows them, because a transfer that fails must leave no trace. They are derived from the OPEN
 * rows (transfers/earmark.ts), and determine which events must wait (transfers/undecided.ts).
 *
 * All are in one array. An account has a slot there, whose offset is in `HotWord.earmarks`, while
 * it has any. The slot at offset 0 stays all zeros.
 */
export class Earmarks {
  readonly #owner: Owner;
  readonly #rows = new WordBuffer();
  readonly #free: number[] = [];
  /**
   * Scratch copies of accounts that `pageOf` returns: one for the debit side and one for the credit
   * side.
   */
  readonly #views = [new Uint32Array(VIEW_WORDS), new Uint32Array(VIEW_WORDS)] as const;

  constructor(owner: Owner) {
    this.#owner = owner;
    this.#rows.addRow(EARMARK_WORDS);
  }

  /**
   * The array with all accounts' earmarks (reservations). Valid until the next `take`, which may
   * replace it.
   */
  get words(): Uint32Array {
    return this.#rows.words;
  }

  get bytes(): number {
    return this.words.byteLength;
  }

  /**
   * Returns one of the account's counters of open cross-unit transfers, or its priority. `word` is
   * an EarmarkWord offset.
   */
  count(handle: AccountHandle, word: number): number {
    return this.words[this.#slotOf(handle) + word]!;
  }

  /** Prefetches the account's earmarks into the CPU cache. The returned word has no meaning. */
  touch(handle: AccountHandle): number {
    const slot = this.#slotOf(handle);
    return this.words[slot]! ^ this.words[slot + EARMARK_WORDS - 1]!;
  }

  /**
   * Returns the offset in `words` of the account's earmarks (reservations), and allocates a slot if
   * it has none.
   */
  take(handle: AccountHandle): number {
    const existing = this.#slotOf(handle);
    if (existing !== 0) return existing;
    const slot = this.#free.pop() ?? this.#rows.addRow(EARMARK_WORDS);
    this.#setSlot(handle, slot);
    return slot;
  }

  /** Frees the account's slot if it has no open cross-unit transfer and no priority left. */
  release(handle: AccountHandle): void {
    const slot = this.#slotOf(handle);
    const { words } = this;
    if ((words[slot + EarmarkWord.sides]! | words[slot + EarmarkWord.priority]!) !== 0) return;
    this.#free.push(slot);
    this.#setSlot(handle, 0);
  }

  /**
   * Adds (`sign` 1) or subtracts (-1) the u128 at `at` of `amount` to or from the u160 at offset
   * `sum` of `words`.
   */
  move(sum: number, sign: 1 | -1, amount: Uint32Array, at: number): void {
    if (sign === 1) addToSum(this.words, sum, amount, at);
    else takeFromSum(this.words, sum, amount, at);
  }

  /**
   * Returns the page, for use with `offsetOf`, of the account as the transfer rules must see it.
   * For a clearing account it is a copy with the earmarked (reserved) amounts added as pending, so
   * that they still fit when they are booked. Before RuleVersion.serializable that applies to all
   * accounts.
   */
  pageOf(handle: AccountHandle, side: 'debit' | 'credit'): Uint32Array {
    const { accounts } = this.#owner;
    const page = accounts.pageOf(handle);
    if (!this.#countsAsPending(handle)) return page;
    const view = this.#views[side === 'debit' ? 0 : 1];
    const slot = this.#slotOf(handle);
    const { words } = this;
    copyWords(page, accounts.offsetOf(handle), view, 0, VIEW_WORDS);
    addCapped(view, HotWord.debitsPending, words, slot + EarmarkWord.lowersDebitHeadroom);
    addCapped(view, HotWord.creditsPending, words, slot + EarmarkWord.lowersCreditHeadroom);
    const mayClose = words[slot + EarmarkWord.closers] !== 0;
    if (mayClose) setAccountFlags(view, 0, accountFlagsAt(view, 0) | AccountFlag.closed);
    return view;
  }

  offsetOf(handle: AccountHandle): number {
    return this.#countsAsPending(handle) ? 0 : this.#owner.accounts.offsetOf(handle);
  }

  #countsAsPending(handle: AccountHandle): boolean {
    const { accounts, isSerializable } = this.#owner;
    return this.#slotOf(handle) !== 0 && (!isSerializable || accounts.isClearing(handle));
  }

  #slotOf(handle: AccountHandle): number {
    return this.#owner.accounts.wordOf(handle, HotWord.earmarks);
  }

  #setSlot(handle: AccountHandle, slot: number): void {
    const { accounts } = this.#owner;
    accounts.pageOf(handle)[accounts.offsetOf(handle) + HotWord.earmarks] = slot;
  }
}
