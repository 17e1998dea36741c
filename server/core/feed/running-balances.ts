import { BALANCES_WORDS, TransferWord } from '../../../ledger/layout.ts';
import { clearsCredit, clearsDebit } from '../../../ledger/row-kind.ts';
import { FEED_ACCOUNTS_MAX } from '../limits.ts';
import { AccountHistory } from '../reads/account-history.ts';
import { applyEffect } from '../reads/effects.ts';
import { rowTimestampOf, type Side } from '../reads/row.ts';
import type { Source } from '../reads/source.ts';

/** A look-up costs as much as this many rows, besides the rows that it reads. */
const LOOK_UP_ROWS = 4;

/** The sides whose accounts live in this unit, so that clients know them. */
export function sidesOf(row: Uint32Array): readonly Side[] {
  if (clearsDebit(row)) return ['credit'];
  return clearsCredit(row) ? ['debit'] : ['debit', 'credit'];
}

/**
 * Balances of accounts that a feed has met, as they were after the last row that it passed. They
 * lie in a table of fixed size, where an account's handle gives its place. An account that is not
 * in the table is looked up as of the current row, which is exact too, and costs a walk through up
 * to 64 rows.
 */
export class RunningBalances {
  readonly #source: Source;
  readonly #places: number;
  /** Each place has the handle + 1 of its account, or 0 if it is free. */
  readonly #holders: Uint32Array;
  readonly #balances: Uint32Array;
  /**
   * Counts the rows read from the books so far, so that the feed knows when to let others have a
   * turn.
   */
  rowsRead = 0;

  constructor(source: Source, places = FEED_ACCOUNTS_MAX) {
    this.#source = source;
    this.#places = places;
    this.#holders = new Uint32Array(places);
    this.#balances = new Uint32Array(places * BALANCES_WORDS);
  }

  /**
   * The balances of one side after this row, which must follow those passed before. The caller owns
   * the result.
   */
  pass(row: Uint32Array, side: Side, resolved: Uint32Array | null): Uint32Array | null {
    const handle = this.#handleOf(row, side);
    if (handle < 0) return null;
    const at = (handle % this.#places) * BALANCES_WORDS;
    const known = this.#balances.subarray(at, at + BALANCES_WORDS);
    if (this.#holders[handle % this.#places] === handle + 1) {
      applyEffect(known, row, 0, side, resolved);
    } else {
      known.set(this.#lookUp(row, side, handle));
      this.#holders[handle % this.#places] = handle + 1;
    }
    return known.slice();
  }

  /** Moves past a row that makes no event. An account that is not in the table stays out. */
  roll(row: Uint32Array, side: Side, resolved: Uint32Array | null): void {
    const handle = this.#handleOf(row, side);
    if (handle < 0 || this.#holders[handle % this.#places] !== handle + 1) return;
    const at = (handle % this.#places) * BALANCES_WORDS;
    applyEffect(this.#balances.subarray(at, at + BALANCES_WORDS), row, 0, side, resolved);
  }

  #lookUp(row: Uint32Array, side: Side, handle: number): Uint32Array {
    const at = wordOf(side);
    const history = new AccountHistory(this.#source, row.slice(at, at + 4), handle);
    const balances = history.balancesAt(rowTimestampOf(row));
    this.rowsRead += LOOK_UP_ROWS + history.rowsRead;
    return balances;
  }

  #handleOf(row: Uint32Array, side: Side): number {
    return this.#source.machine.findAccount(row, wordOf(side));
  }
}

function wordOf(side: Side): number {
  return side === 'debit' ? TransferWord.debitAccountId : TransferWord.creditAccountId;
}
