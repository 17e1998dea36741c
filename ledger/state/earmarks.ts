import type { AccountHandle } from '../handle.ts';
import { AccountFlag, BALANCES_WORDS } from '../layout.ts';
import { addCapped, addToSum, takeFromSum } from '../u128.ts';
import { copyWords, WordBuffer } from '../words.ts';
import { type AccountStore, accountFlagsAt, HotWord, setAccountFlags } from './account-store.ts';

/**
 * Word offsets in an account's reservations (earmarks), which sum up what in-flight cross-unit
 * transfers may still do to it. They bound its headroom: the amount that can still be debited
 * (posted credits minus all debits), or credited (the reverse). Each sum is a u160.
 */
export const EarmarkWord = {
  /**
   * The total (u160) by which in-flight cross-unit transfers may still lower the amount that can be
   * debited from the account.
   */
  lowersDebitHeadroom: 0,
  lowersCreditHeadroom: 5,
  /**
   * The total (u160) by which in-flight cross-unit transfers may still raise the amount that can be
   * debited from the account.
   */
  raisesDebitHeadroom: 10,
  raisesCreditHeadroom: 15,
  /** Number of debits and credits that in-flight cross-unit transfers have on the account. */
  sides: 20,
  /**
   * Number of in-flight cross-unit transfers that close, reopen, freeze or unfreeze the account.
   */
  closers: 21,
  /**
   * Number of in-flight cross-unit transfers that take the account's entire available balance,
   * which therefore must not change.
   */
  sweeps: 22,
  /**
   * Number of in-flight cross-unit debits that are capped at the account's available balance
   * (balancing), and for which that balance sufficed. It must still suffice when they commit, so
   * other debits must not overdraw the account meanwhile, even if it has no limit.
   */
  debitFloors: 23,
  creditFloors: 24,
  /**
   * To prevent starvation, a contended account can be reserved for the request that has waited
   * longest, for one log entry. This is that request's 16-bit arrival time, or 0 if there is none.
   * Newer requests can't start cross-unit transfers on the account, or use it at all if the bit
   * EXCLUSIVE is set.
   */
  priority: 25,
  /**
   * Number of in-flight new transfers that have reserved an amount on the account without booking
   * it as pending. Before RuleVersion.serializable, the hash that replicas compare depends on
   * whether there are any. Nothing else uses it.
   */
  newSides: 26,
} as const;
const EARMARK_WORDS = 27;
/**
 * Number of leading words of an in-memory account that the transfer rules read, and that a scratch
 * copy therefore needs.
 */
const VIEW_WORDS = HotWord.debitsPending + BALANCES_WORDS;

interface Owner {
  readonly accounts: AccountStore;
  readonly isSerializable: boolean;
}

/**
 * The escrow reservations (earmarks) of in-flight cross-unit transfers, summed per account. No
 * balance shows them, because a transfer that fails must leave no trace. They are derived from the
 * stored in-flight transfers, and determine which other transfers must wait
 * (transfers/undecided.ts).
 *
 * All are in one array. An account has a slot there, whose offset is in `HotWord.earmarks`, while
 * it has any. The slot at offset 0 stays all zeros.
 */
export class Earmarks {
  readonly #owner: Owner;
  readonly #rows = new WordBuffer();
  readonly #free: number[] = [];
  /**
   * Scratch copies of a transfer's debit and credit account, in which reserved amounts are added to
   * the pending balances for the rule checks.
   */
  readonly #views = [new Uint32Array(VIEW_WORDS), new Uint32Array(VIEW_WORDS)] as const;

  constructor(owner: Owner) {
    this.#owner = owner;
    this.#rows.addRow(EARMARK_WORDS);
  }

  /**
   * The array with all accounts' reservations by in-flight transfers. Allocating a slot may replace
   * it.
   */
  get words(): Uint32Array {
    return this.#rows.words;
  }

  get bytes(): number {
    return this.words.byteLength;
  }

  /**
   * Returns one word of the account's reservations, such as its number of in-flight cross-unit
   * transfers. `word` is an EarmarkWord offset.
   */
  count(handle: AccountHandle, word: number): number {
    return this.words[this.#slotOf(handle) + word]!;
  }

  /** Prefetches the account's reservations into the CPU cache. The returned word has no meaning. */
  touch(handle: AccountHandle): number {
    const slot = this.#slotOf(handle);
    return this.words[slot]! ^ this.words[slot + EARMARK_WORDS - 1]!;
  }

  /**
   * Returns the offset in `words` of the account's reservations by in-flight transfers, and
   * allocates a slot if it has none.
   */
  take(handle: AccountHandle): number {
    const existing = this.#slotOf(handle);
    if (existing !== 0) return existing;
    const slot = this.#free.pop() ?? this.#rows.addRow(EARMARK_WORDS);
    this.#setSlot(handle, slot);
    return slot;
  }

  /**
   * Frees the account's slot of reservations, unless it still has an in-flight cross-unit transfer
   * or is reserved for a waiting request.
   */
  release(handle: AccountHandle): void {
    const slot = this.#slotOf(handle);
    const { words } = this;
    if ((words[slot + EarmarkWord.sides]! | words[slot + EarmarkWord.priority]!) !== 0) return;
    this.#free.push(slot);
    this.#setSlot(handle, 0);
  }

  /**
   * Adds (`sign` 1) the u128 at `at` of `amount` to an account's reserved total, or subtracts it
   * (-1). `sum` is the offset of that total (u160) in `words`.
   */
  move(sum: number, sign: 1 | -1, amount: Uint32Array, at: number): void {
    if (sign === 1) addToSum(this.words, sum, amount, at);
    else takeFromSum(this.words, sum, amount, at);
  }

  /**
   * Returns the array from which the transfer rules must read the account, at `offsetOf(handle)`.
   * Normally that is the account's own. For a clearing account it is a copy in which in-flight
   * cross-unit transfers count as pending, so that the overflow check leaves space for them. Before
   * RuleVersion.serializable that applies to all accounts.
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
