import {
  AUDIT_RECORD_WORDS,
  AuditRecordWord,
  RECORD_KIND,
  SealedAccountWord,
} from '../audit-layout.ts';
import { writeClearingId } from '../clearing-id.ts';
import { TransferWord } from '../layout.ts';
import { add, subtract } from '../u128.ts';
import type { AccountStates } from './account-states.ts';
import { Effect, effectOf } from './effect.ts';
import { AuditError } from './error.ts';
import { TILE_HASHES } from './hash-store.ts';
import type { Hasher } from './hasher.ts';
import { PostingChains } from './posting-chains.ts';

const BODY = AuditRecordWord.body;
const CREDITS = 8;
const POSTED = 4;
const DEBIT_ID = BODY + TransferWord.debitAccountId;
const CREDIT_ID = BODY + TransferWord.creditAccountId;

/**
 * Replays audit records on the account states: updates the balances, and extends each account's
 * hash chain of postings.
 */
export class Postings {
  readonly #states: AccountStates;
  readonly #chains: PostingChains;
  /**
   * For each audit record of the current batch, bit flags (`Effect`) for how it changes pending and
   * posted balances.
   */
  readonly #effects = new Uint8Array(TILE_HASHES);
  /**
   * Account numbers that were looked up ahead of time for the current batch of records, so that the
   * cache misses overlap. There is one per posting, except those on clearing accounts, and -1 means
   * not found. Only the id's hash was matched, so the id must be compared before use.
   */
  readonly #likely = new Int32Array(2 * TILE_HASHES);
  readonly #clearingId = new Uint32Array(4);
  /**
   * Number of the last clearing account used, or -1. It is tried first, because consecutive records
   * often use the same one.
   */
  #clearing = -1;

  constructor(states: AccountStates, hasher: Hasher) {
    this.#states = states;
    this.#chains = new PostingChains(states, hasher);
  }

  /**
   * Replays `count` records (at most 256) from index `first`, given their leaf hashes. The hash
   * chain heads in the account states are invalid until `finish`.
   */
  add(records: Uint32Array, first: number, count: number, hashes: Uint32Array): void {
    const leaf = this.#chains.addLeaves(hashes);
    this.#lookAhead(records, first, count);
    for (let i = 0, next = 0; i < count; i += 1) {
      const at = (first + i) * AUDIT_RECORD_WORDS;
      const effect = this.#effects[i]!;
      if (effect !== 0) {
        const debit =
          (effect & Effect.clearsDebit) === 0
            ? this.#accountOf(records, at + DEBIT_ID, this.#likely[next++]!)
            : this.#clearingOf(records, at);
        const credit =
          (effect & Effect.clearsCredit) === 0
            ? this.#accountOf(records, at + CREDIT_ID, this.#likely[next++]!)
            : this.#clearingOf(records, at);
        this.#post(debit, effect, records, at, 0, leaf + i);
        this.#post(credit, effect, records, at, CREDITS, leaf + i);
      } else if (((records[at + AuditRecordWord.head]! >>> 8) & 0xff) === RECORD_KIND.account) {
        this.#chains.begin(this.#states.create(records, at + BODY), leaf + i);
      }
    }
  }

  finish(): void {
    this.#chains.finish();
  }

  #lookAhead(records: Uint32Array, first: number, count: number): void {
    const states = this.#states;
    const hashes = this.#likely;
    let next = 0;
    for (let i = 0; i < count; i += 1) {
      const at = (first + i) * AUDIT_RECORD_WORDS;
      const effect = effectOf(records, at);
      this.#effects[i] = effect;
      if (effect === 0) continue;
      if ((effect & Effect.clearsDebit) === 0)
        hashes[next++] = states.hashOf(records, at + DEBIT_ID);
      if ((effect & Effect.clearsCredit) === 0)
        hashes[next++] = states.hashOf(records, at + CREDIT_ID);
    }
    states.lookAhead(hashes, next);
  }

  /**
   * Applies one side of an audit record to an account's balances and hash chain. `column` is the
   * word offset of that side's balances: 0 for debits, CREDITS for credits.
   */
  #post(
    account: number,
    effect: number,
    records: Uint32Array,
    at: number,
    column: number,
    leaf: number,
  ): void {
    const states = this.#states;
    const page = states.pageOf(account);
    const state = states.offsetOf(account);
    const pending = state + SealedAccountWord.balances + column;
    const amount = at + BODY + TransferWord.amount;
    if ((effect & Effect.takesPending) !== 0) subtract(page, pending, records, amount);
    if ((effect & Effect.addsPending) !== 0) add(page, pending, records, amount);
    if ((effect & Effect.addsPosted) !== 0) add(page, pending + POSTED, records, amount);
    const postings = page[state + SealedAccountWord.postings]! + 1;
    page[state + SealedAccountWord.postings] = postings;
    if (postings > 0xffff_ffff) page[state + SealedAccountWord.postings + 1]! += 1;
    this.#chains.add(account, leaf);
  }

  #clearingOf(records: Uint32Array, at: number): number {
    const ledger = records[at + BODY + TransferWord.ledger]!;
    writeClearingId(records[at + AuditRecordWord.rowKind]!, ledger, this.#clearingId, 0);
    this.#clearing = this.#accountOf(this.#clearingId, 0, this.#clearing);
    return this.#clearing;
  }

  #accountOf(id: Uint32Array, at: number, likely: number): number {
    if (likely >= 0 && this.#states.hasId(likely, id, at)) return likely;
    const account = this.#states.find(id, at);
    if (account >= 0) return account;
    throw new AuditError('audit_differs', 'a record moves an account that no record has created');
  }
}
