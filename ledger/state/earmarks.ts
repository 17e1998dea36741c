import type { AccountHandle } from '../handle.ts';
import { AccountFlag, BALANCES_WORDS } from '../layout.ts';
import { addCapped, addToSum, takeFromSum } from '../u128.ts';
import { copyWords, WordBuffer } from '../words.ts';
import { type AccountStore, accountFlagsAt, HotWord, setAccountFlags } from './account-store.ts';

/**
 * An account's room for debits is its posted credits less all its debits; its room for credits is
 * the reverse. Limits and balancing go by these. Each sum has five words, for many amounts add up.
 */
export const EarmarkWord = {
  /** Open crossings may lower the room for debits, and for credits, by so much. */
  lowersDebitRoom: 0,
  lowersCreditRoom: 5,
  /** They may raise it by so much. */
  raisesDebitRoom: 10,
  raisesCreditRoom: 15,
  /** This many sides of open crossings are on the account. */
  sides: 20,
  /** This many of them close the account or open it again, or set or lift a block. */
  closers: 21,
  /** This many take all the room that there is, so it must not change. */
  sweeps: 22,
  /** This many balance that side and got all that they asked for, so the room must not run out. */
  debitFloors: 23,
  creditFloors: 24,
  /** A waiting request has this turn, or it is 0 (priorities.ts). */
  priority: 25,
  /** This many of the sides are of new transfers without a `hold`. */
  newSides: 26,
} as const;
const EARMARK_WORDS = 27;
/** Rules look at no more of an account than this. */
const VIEW_WORDS = HotWord.debitsPending + BALANCES_WORDS;

interface Owner {
  readonly accounts: AccountStore;
  readonly isSerializable: boolean;
}

/**
 * Tells what open crossings may do to each account. No balance shows it, for a crossing that fails
 * must leave no trace. It follows from the open rows alone (transfers/earmark.ts), and decides who
 * must wait for them (transfers/undecided.ts).
 *
 * The earmarks of all accounts lie in one array, and an account has its place in HotWord.earmarks
 * for as long as it has any. Place 0 stays all zeros.
 */
export class Earmarks {
  readonly #owner: Owner;
  readonly #rows = new WordBuffer();
  readonly #free: number[] = [];
  /** The rules see a debit and a credit account at once, so there are two views. */
  readonly #views = [new Uint32Array(VIEW_WORDS), new Uint32Array(VIEW_WORDS)] as const;

  constructor(owner: Owner) {
    this.#owner = owner;
    this.#rows.addRow(EARMARK_WORDS);
  }

  /** These are good until the next `take`. */
  get words(): Uint32Array {
    return this.#rows.words;
  }

  get bytes(): number {
    return this.words.byteLength;
  }

  /** `word` is one of the counts in EarmarkWord. */
  count(handle: AccountHandle, word: number): number {
    return this.words[this.#placeOf(handle) + word]!;
  }

  /** Only reads, so that the account's earmarks are in the cache when they are needed. */
  touch(handle: AccountHandle): number {
    const place = this.#placeOf(handle);
    return this.words[place]! ^ this.words[place + EARMARK_WORDS - 1]!;
  }

  /** Returns the account's place, which it gets now if it had none. */
  take(handle: AccountHandle): number {
    const known = this.#placeOf(handle);
    if (known !== 0) return known;
    const place = this.#free.pop() ?? this.#rows.addRow(EARMARK_WORDS);
    this.#setPlace(handle, place);
    return place;
  }

  /** Takes the account's place back if nothing is left in it. */
  release(handle: AccountHandle): void {
    const place = this.#placeOf(handle);
    const { words } = this;
    if ((words[place + EarmarkWord.sides]! | words[place + EarmarkWord.priority]!) !== 0) return;
    this.#free.push(place);
    this.#setPlace(handle, 0);
  }

  /** Adds an amount to the sum at that word, or takes it out again. */
  move(sum: number, sign: 1 | -1, amount: Uint32Array, at: number): void {
    if (sign === 1) addToSum(this.words, sum, amount, at);
    else takeFromSum(this.words, sum, amount, at);
  }

  /**
   * To the rules the account lies here, at `offsetOf`. On a clearing account earmarks count as
   * pending, so that what was found to fit still does when it is booked. Before
   * RuleVersion.serializable they did so on all accounts.
   */
  pageOf(handle: AccountHandle, side: 'debit' | 'credit'): Uint32Array {
    const { accounts } = this.#owner;
    const page = accounts.pageOf(handle);
    if (!this.#countsAsPending(handle)) return page;
    const view = this.#views[side === 'debit' ? 0 : 1];
    const place = this.#placeOf(handle);
    const { words } = this;
    copyWords(page, accounts.offsetOf(handle), view, 0, VIEW_WORDS);
    addCapped(view, HotWord.debitsPending, words, place + EarmarkWord.lowersDebitRoom);
    addCapped(view, HotWord.creditsPending, words, place + EarmarkWord.lowersCreditRoom);
    const mayClose = words[place + EarmarkWord.closers] !== 0;
    if (mayClose) setAccountFlags(view, 0, accountFlagsAt(view, 0) | AccountFlag.closed);
    return view;
  }

  offsetOf(handle: AccountHandle): number {
    return this.#countsAsPending(handle) ? 0 : this.#owner.accounts.offsetOf(handle);
  }

  #countsAsPending(handle: AccountHandle): boolean {
    const { accounts, isSerializable } = this.#owner;
    return this.#placeOf(handle) !== 0 && (!isSerializable || accounts.isClearing(handle));
  }

  #placeOf(handle: AccountHandle): number {
    return this.#owner.accounts.wordOf(handle, HotWord.earmarks);
  }

  #setPlace(handle: AccountHandle, place: number): void {
    const { accounts } = this.#owner;
    accounts.pageOf(handle)[accounts.offsetOf(handle) + HotWord.earmarks] = place;
  }
}
