import { STATE_WORDS, StateWord } from '../audit-layout.ts';
import { IdIndex, NONE } from '../ids/index.ts';
import { invariant } from '../invariant.ts';
import { AccountWord } from '../layout.ts';
import { isHighHalfMax } from '../u128.ts';
import { copyWords } from '../words.ts';

const PAGE_SHIFT = 12;
const PAGE_STATES = 1 << PAGE_SHIFT;
const PAGE_MASK = PAGE_STATES - 1;
const UNIT_SHIFT = 16;

/** The lowest bit of an account's mark tells that it has changed. The others number its chain. */
const CHANGED = 1;
const CHAIN_SHIFT = 1;

/** A unit's accounts are numbered, and each has a state. */
export class AccountStates {
  readonly #index: IdIndex;
  readonly #pages: Uint32Array[] = [];
  readonly #marks: Uint16Array[] = [];
  #changedCount = 0;
  #count = 0;

  /** Ids are hashed with the seed: who doesn't know it can't choose ids that collide. */
  constructor(hashSeed: number) {
    this.#index = new IdIndex(hashSeed);
  }

  get count(): number {
    return this.#count;
  }

  hashOf(id: Uint32Array, at: number): number {
    return this.#index.hashOf(id, at);
  }

  /** Reads where the hash belongs, so that it is in the cache when it is needed. */
  touchSlot(hash: number): number {
    return this.#index.touch(hash);
  }

  /**
   * Returns the number of an account whose id has this hash, nearly always the one that is meant,
   * or -1.
   */
  candidate(hash: number): number {
    const slot = this.#index.first(hash);
    return slot === NONE ? -1 : this.#index.valueAt(slot) - 1;
  }

  get bytes(): number {
    const pageBytes = PAGE_STATES * (STATE_WORDS * 4 + 2);
    return this.#index.bytes + this.#pages.length * pageBytes;
  }

  /** Returns the number of the account, or -1. */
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
    return (account & PAGE_MASK) * STATE_WORDS;
  }

  /** Reads the state, so that it is in the cache when it is needed. */
  touch(account: number): number {
    const page = this.#pages[account >>> PAGE_SHIFT]!;
    const at = (account & PAGE_MASK) * STATE_WORDS;
    return page[at]! ^ page[at + StateWord.head]!;
  }

  /** The account has new postings, which its head does not know of yet. `chain` is 1 to 32,767. */
  markPosted(account: number, chain: number): void {
    const marks = this.#marks[account >>> PAGE_SHIFT]!;
    const at = account & PAGE_MASK;
    if ((marks[at]! & CHANGED) === 0) this.#changedCount += 1;
    marks[at] = CHANGED | (chain << CHAIN_SHIFT);
  }

  /** Returns the chain that `markPosted` was given, or 0 if the head knows of all postings. */
  chainOf(account: number): number {
    return this.#marks[account >>> PAGE_SHIFT]![account & PAGE_MASK]! >>> CHAIN_SHIFT;
  }

  markChained(account: number): void {
    this.#marks[account >>> PAGE_SHIFT]![account & PAGE_MASK] = CHANGED;
  }

  /**
   * Returns the numbers of the accounts that are new or have changed since the last call,
   * ascending.
   */
  takeChanged(): Uint32Array {
    const changed = new Uint32Array(this.#changedCount);
    let length = 0;
    for (const [i, marks] of this.#marks.entries()) {
      for (let at = marks.indexOf(CHANGED); at >= 0; at = marks.indexOf(CHANGED, at + 1)) {
        changed[length] = i * PAGE_STATES + at;
        length += 1;
        marks[at] = 0;
      }
    }
    invariant(length === this.#changedCount, 'changes of accounts were counted wrongly');
    this.#changedCount = 0;
    return changed;
  }

  /** Copies STATE_WORDS of each account, in the order of the numbers given. */
  copyOf(accounts: Uint32Array): Uint32Array {
    const states = new Uint32Array(accounts.length * STATE_WORDS);
    for (const [i, account] of accounts.entries()) {
      const at = i * STATE_WORDS;
      copyWords(this.pageOf(account), this.offsetOf(account), states, at, STATE_WORDS);
    }
    return states;
  }

  /** Adds an account of which nothing but its record is known. Its head is the caller's to set. */
  create(record: Uint32Array, at: number): number {
    const account = this.#append(record, at + AccountWord.id);
    const page = this.pageOf(account);
    const to = this.offsetOf(account);
    copyWords(record, at + AccountWord.id, page, to + StateWord.id, 4);
    const isClearing = isHighHalfMax(record, at + AccountWord.id);
    const unit = isClearing ? record[at + AccountWord.id]! >>> UNIT_SHIFT : 0;
    const code = record[at + AccountWord.codeAndFlags]! & 0xffff;
    page[to + StateWord.ledger] = record[at + AccountWord.ledger]!;
    page[to + StateWord.codeAndUnit] = (unit << UNIT_SHIFT) | code;
    return account;
  }

  load(states: Uint32Array, at: number): void {
    const account = this.#append(states, at + StateWord.id);
    copyWords(states, at, this.pageOf(account), this.offsetOf(account), STATE_WORDS);
  }

  #append(id: Uint32Array, at: number): number {
    const account = this.#count;
    if (account >>> PAGE_SHIFT === this.#pages.length) {
      this.#pages.push(new Uint32Array(PAGE_STATES * STATE_WORDS));
      this.#marks.push(new Uint16Array(PAGE_STATES));
    }
    this.#index.add(this.#index.hashOf(id, at), account + 1);
    this.#marks[account >>> PAGE_SHIFT]![account & PAGE_MASK] = CHANGED;
    this.#changedCount += 1;
    this.#count += 1;
    return account;
  }

  hasId(account: number, id: Uint32Array, at: number): boolean {
    const page = this.#pages[account >>> PAGE_SHIFT]!;
    const to = (account & PAGE_MASK) * STATE_WORDS;
    return (
      page[to] === id[at] &&
      page[to + 1] === id[at + 1] &&
      page[to + 2] === id[at + 2] &&
      page[to + 3] === id[at + 3]
    );
  }
}
