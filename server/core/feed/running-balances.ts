import { BALANCES_WORDS, TransferWord } from '../../../ledger/layout.ts';
import { clearsCredit, clearsDebit } from '../../../ledger/row-kind.ts';
import { FEED_ACCOUNTS_MAX } from '../limits.ts';
import { AccountHistory } from '../reads/account-history.ts';
import { applyEffect } from '../reads/effects.ts';
import { rowTimestampOf, type TransferSide } from '../reads/row.ts';
import type { ReadSource } from '../reads/source.ts';

/**
 * The fixed cost of looking up an account's past balances, expressed in transfers read. It counts
 * against the change feed's work limit per call.
 */
const LOOK_UP_ROWS = 4;

/**
 * Returns the sides of a transfer row whose accounts are in this unit. For a cross-unit transfer
 * that is only one.
 */
export function sidesOf(row: Uint32Array): readonly TransferSide[] {
  if (clearsDebit(row)) return ['credit'];
  return clearsCredit(row) ? ['debit'] : ['debit', 'credit'];
}

/**
 * A change feed's direct-mapped cache of account balances as of the last transfer that it
 * processed. On a miss, the balances are computed from the account's history, which is equally
 * exact but reads up to 64 stored transfers.
 */
export class RunningBalances {
  readonly #source: ReadSource;
  readonly #slots: number;
  /**
   * For each cache slot, 1 + the index (handle) of the account that it holds, or 0 if the slot is
   * free.
   */
  readonly #holders: Uint32Array;
  readonly #balances: Uint32Array;
  /**
   * Running total of the rows read for cache misses, by which the feed bounds the work of one call.
   */
  rowsRead = 0;

  constructor(source: ReadSource, slots = FEED_ACCOUNTS_MAX) {
    this.#source = source;
    this.#slots = slots;
    this.#holders = new Uint32Array(slots);
    this.#balances = new Uint32Array(slots * BALANCES_WORDS);
  }

  /**
   * Applies a stored transfer to the cache, and returns a copy of the resulting balances of its
   * account on `side`, or null if this unit lacks the account. Transfers must be passed in order.
   * `resolved` is the pending transfer that this one posts or voids.
   */
  pass(row: Uint32Array, side: TransferSide, resolved: Uint32Array | null): Uint32Array | null {
    const handle = this.#handleOf(row, side);
    if (handle < 0) return null;
    const at = (handle % this.#slots) * BALANCES_WORDS;
    const cached = this.#balances.subarray(at, at + BALANCES_WORDS);
    if (this.#holders[handle % this.#slots] === handle + 1) {
      applyEffect(cached, row, 0, side, resolved);
    } else {
      cached.set(this.#lookUp(row, side, handle));
      this.#holders[handle % this.#slots] = handle + 1;
    }
    return cached.slice();
  }

  /**
   * Applies an internal record that produces no feed event, such as a cross-unit reservation, to
   * the balances of its account on `side`, if they are cached.
   */
  roll(row: Uint32Array, side: TransferSide, resolved: Uint32Array | null): void {
    const handle = this.#handleOf(row, side);
    if (handle < 0 || this.#holders[handle % this.#slots] !== handle + 1) return;
    const at = (handle % this.#slots) * BALANCES_WORDS;
    applyEffect(this.#balances.subarray(at, at + BALANCES_WORDS), row, 0, side, resolved);
  }

  #lookUp(row: Uint32Array, side: TransferSide, handle: number): Uint32Array {
    const at = wordOf(side);
    const history = new AccountHistory(this.#source, row.slice(at, at + 4), handle);
    const balances = history.balancesAt(rowTimestampOf(row));
    this.rowsRead += LOOK_UP_ROWS + history.rowsRead;
    return balances;
  }

  #handleOf(row: Uint32Array, side: TransferSide): number {
    return this.#source.machine.findAccount(row, wordOf(side));
  }
}

function wordOf(side: TransferSide): number {
  return side === 'debit' ? TransferWord.debitAccountId : TransferWord.creditAccountId;
}
