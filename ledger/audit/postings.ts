import { AUDIT_RECORD_WORDS, AuditRecordWord, RECORD_KIND, StateWord } from '../audit-layout.ts';
import { writeClearingId } from '../clearing-id.ts';
import { TransferWord } from '../layout.ts';
import { add, copy, subtract } from '../u128.ts';
import type { AccountStates } from './account-states.ts';
import { Effect, effectOf } from './effect.ts';
import { AuditError } from './error.ts';
import { TILE_HASHES } from './hash-store.ts';
import type { Hasher } from './hasher.ts';
import { PostingChains } from './posting-chains.ts';

const BODY = AuditRecordWord.body;
const CREDITS = 8;
const POSTED = 4;
const ID_WORDS = 4;
const POSTINGS_MAX = 2 * TILE_HASHES;

/**
 * Records are booked on the states of their accounts: on the balances, and on the chains over their
 * postings.
 */
export class Postings {
  readonly #states: AccountStates;
  readonly #chains: PostingChains;
  // These arrays tell what the records in hand do, and on which accounts.
  readonly #effects = new Uint8Array(TILE_HASHES);
  readonly #ids = new Uint32Array(POSTINGS_MAX * ID_WORDS);
  readonly #idHashes = new Int32Array(POSTINGS_MAX);
  readonly #accounts = new Int32Array(POSTINGS_MAX);
  /**
   * Reads that are made only to bring a line into the cache must have a use, or the compiler drops
   * them.
   */
  touched = 0;

  constructor(states: AccountStates, hasher: Hasher) {
    this.#states = states;
    this.#chains = new PostingChains(states, hasher);
  }

  /**
   * Adds `count` records from number `first` on, at most those of a tile, with their leaf hashes.
   * The heads in the states are out of date until `finish`.
   */
  add(records: Uint32Array, first: number, count: number, hashes: Uint32Array): void {
    const leaf = this.#chains.addLeaves(hashes);
    this.#lookAhead(records, first, count);
    for (let i = 0; i < count; i += 1) {
      const at = (first + i) * AUDIT_RECORD_WORDS;
      const effect = this.#effects[i]!;
      if (effect !== 0) {
        this.#post(2 * i, effect, records, at, 0, leaf + i);
        this.#post(2 * i + 1, effect, records, at, CREDITS, leaf + i);
      } else if (((records[at + AuditRecordWord.head]! >>> 8) & 0xff) === RECORD_KIND.account) {
        this.#chains.begin(this.#states.create(records, at + BODY), leaf + i);
      }
    }
  }

  finish(): void {
    this.#chains.finish();
  }

  /**
   * Memory is slow to answer, but answers many at once. So each step is a short loop over all
   * records.
   */
  #lookAhead(records: Uint32Array, first: number, count: number): void {
    for (let i = 0; i < count; i += 1) {
      const at = (first + i) * AUDIT_RECORD_WORDS;
      const effect = effectOf(records, at);
      this.#effects[i] = effect;
      const debit = 2 * i;
      const clearsDebit = (effect & Effect.clearsDebit) !== 0;
      this.#readId(records, at, TransferWord.debitAccountId, clearsDebit, debit);
      const clearsCredit = (effect & Effect.clearsCredit) !== 0;
      this.#readId(records, at, TransferWord.creditAccountId, clearsCredit, debit + 1);
    }
    this.#touchSlots(2 * count);
    for (let posting = 0; posting < 2 * count; posting += 1) {
      this.#accounts[posting] = this.#states.candidate(this.#idHashes[posting]!);
    }
    this.#touchAccounts(2 * count);
  }

  #readId(records: Uint32Array, at: number, word: number, clears: boolean, posting: number): void {
    const id = posting * ID_WORDS;
    if (clears) {
      const ledger = records[at + BODY + TransferWord.ledger]!;
      writeClearingId(records[at + AuditRecordWord.leg]!, ledger, this.#ids, id);
    } else copy(records, at + BODY + word, this.#ids, id);
    this.#idHashes[posting] = this.#states.hashOf(this.#ids, id);
  }

  #touchSlots(postings: number): void {
    let touched = 0;
    for (let i = 0; i < postings; i += 1) touched ^= this.#states.touchSlot(this.#idHashes[i]!);
    this.touched = touched;
  }

  #touchAccounts(postings: number): void {
    let touched = 0;
    for (let i = 0; i < postings; i += 1) {
      const account = this.#accounts[i]!;
      if (account >= 0) touched ^= this.#states.touch(account);
    }
    this.touched = touched;
  }

  /** `column` is 0 or CREDITS. */
  #post(
    posting: number,
    effect: number,
    records: Uint32Array,
    at: number,
    column: number,
    leaf: number,
  ): void {
    const states = this.#states;
    const account = this.#accountOf(posting);
    const page = states.pageOf(account);
    const state = states.offsetOf(account);
    const pending = state + StateWord.balances + column;
    const amount = at + BODY + TransferWord.amount;
    if ((effect & Effect.takesPending) !== 0) subtract(page, pending, records, amount);
    if ((effect & Effect.addsPending) !== 0) add(page, pending, records, amount);
    if ((effect & Effect.addsPosted) !== 0) add(page, pending + POSTED, records, amount);
    const postings = page[state + StateWord.postings]! + 1;
    page[state + StateWord.postings] = postings;
    if (postings > 0xffff_ffff) page[state + StateWord.postings + 1]! += 1;
    this.#chains.add(account, leaf);
  }

  #accountOf(posting: number): number {
    const id = posting * ID_WORDS;
    const likely = this.#accounts[posting]!;
    if (likely >= 0 && this.#states.hasId(likely, this.#ids, id)) return likely;
    const account = this.#states.find(this.#ids, id);
    if (account >= 0) return account;
    throw new AuditError('audit_differs', 'a record moves an account that no record has created');
  }
}
