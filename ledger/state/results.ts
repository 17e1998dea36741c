import { packHalves } from '../fields.ts';
import { type AccountHandle, NO_ACCOUNT } from '../handle.ts';
import {
  AccountFlag,
  BALANCES_WORDS,
  RESULT_WITH_BALANCES_WORDS,
  RESULT_WORDS,
  ResultFlag,
  ResultWord,
} from '../layout.ts';
import { CREATED } from '../status.ts';
import { copyWords, writeSafeU64 } from '../words.ts';
import { accountHas, HotWord } from './account-store.ts';
import { ticketOf } from './priorities.ts';
import type { LedgerState } from './state.ts';

export interface SubBatchResults {
  readonly kind: number;
  /** Word offset of this batch's first result in the array of all results of the log entry. */
  readonly offset: number;
  readonly count: number;
  /**
   * Size in words of each result: RESULT_WORDS, or RESULT_WITH_BALANCES_WORDS if balances were
   * requested.
   */
  readonly stride: number;
}

/**
 * The packed results of one log entry: one per transfer, account or other item, grouped by the
 * batch that it came in. Valid until the next entry is applied, which reuses the array.
 */
export interface EntryResults {
  readonly words: Uint32Array;
  readonly subBatches: readonly SubBatchResults[];
}

export class ResultWriter implements EntryResults {
  words = new Uint32Array(1024 * RESULT_WORDS);
  subBatches: SubBatchResults[] = [];
  /** Number of results written so far for the current batch. */
  count = 0;
  #begin = 0;
  #end = 0;
  #stride = RESULT_WORDS;

  begin(): void {
    this.subBatches = [];
    this.#end = 0;
  }

  beginSubBatch(kind: number, count: number, balances: boolean): void {
    const stride = balances ? RESULT_WITH_BALANCES_WORDS : RESULT_WORDS;
    const end = this.#end + count * stride;
    if (end > this.words.length) {
      const grown = new Uint32Array(Math.max(end, this.words.length * 2));
      grown.set(this.words.subarray(0, this.#end));
      this.words = grown;
    }
    this.subBatches.push({ kind, offset: this.#end, count, stride });
    this.#begin = this.#end;
    this.#stride = stride;
    this.count = 0;
  }

  /**
   * Appends the result of the transfer or other operation that was just applied: `status`, and the
   * details in `state.outcome`.
   */
  put(state: LedgerState, status: number): void {
    const { outcome } = state;
    const { words } = this;
    const at = this.#end;
    words[at + ResultWord.status] = status;
    words[at + ResultWord.timestamp] = outcome.timestampLo;
    words[at + ResultWord.timestamp + 1] = outcome.timestampHi;
    words[at + ResultWord.unit] = outcome.unit;
    words[at + ResultWord.sequence] = 0;
    words[at + ResultWord.sequence + 1] = 0;
    if (outcome.unit !== 0) writeSafeU64(words, at + ResultWord.sequence, outcome.sequence);
    let flags = 0;
    if (outcome.amount !== null) {
      words[at + ResultWord.sequence + 1] = 0;
      words.set(outcome.amount, at + ResultWord.amount);
      flags = packHalves(ResultFlag.amount, status === CREATED ? 0 : ticketOf(state));
    }
    words[at + ResultWord.epoch] = state.seals.epoch;
    if (this.#stride === RESULT_WITH_BALANCES_WORDS) {
      const debitAt = at + RESULT_WORDS;
      if (this.#putBalances(state, outcome.debit, debitAt)) flags |= ResultFlag.debitBalances;
      if (this.#putBalances(state, outcome.credit, debitAt + BALANCES_WORDS)) {
        flags |= ResultFlag.creditBalances;
      }
    }
    words[at + ResultWord.flags] = flags;
    this.#end = at + this.#stride;
    this.count += 1;
  }

  /**
   * Overwrites result number `result` of the current batch with only a status and a timestamp, when
   * a later failure rolls back its atomic chain.
   */
  fail(result: number, status: number, timestampLo: number, timestampHi: number): void {
    const at = this.#begin + result * this.#stride;
    this.words.fill(0, at, at + this.#stride);
    this.words[at + ResultWord.status] = status;
    this.words[at + ResultWord.timestamp] = timestampLo;
    this.words[at + ResultWord.timestamp + 1] = timestampHi;
  }

  /**
   * Writes the account's balances into the result at `at`, and returns true. Writes zeros and
   * returns false for NO_ACCOUNT, and for an account sharded over all units, whose whole balance
   * this unit does not know.
   */
  #putBalances(state: LedgerState, handle: AccountHandle, at: number): boolean {
    const { accounts, zeroAccount } = state;
    let page = handle === NO_ACCOUNT ? zeroAccount : accounts.pageOf(handle);
    let row = handle === NO_ACCOUNT ? 0 : accounts.offsetOf(handle);
    const isSpread = accountHas(page, row, AccountFlag.spread);
    if (isSpread) [page, row] = [zeroAccount, 0];
    copyWords(page, row + HotWord.debitsPending, this.words, at, BALANCES_WORDS);
    return handle !== NO_ACCOUNT && !isSpread;
  }
}
