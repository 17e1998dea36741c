import type { AccountHandle } from '../../../ledger/handle.ts';
import { HistoryRowWord } from '../../../ledger/layout.ts';
import { addSums, historySum } from '../../core/books/sum.ts';
import { u64Of } from '../file/columns.ts';
import { HISTORY, historyRows } from '../runs/entries.ts';
import { mustEqualBalances, type VerifiedAccounts } from './accounts.ts';
import { differ, mustEqual } from './difference.ts';
import type { RunCheck } from './runs.ts';

const TABLE = 'history';

/**
 * Verifies the sparse index of past balances. It must have an entry for every 64th transfer of an
 * account (each one with the `history` flag) and no others, with the account's balances after that
 * transfer.
 */
export class HistoryCheck {
  readonly #accounts: VerifiedAccounts;
  readonly #runs: RunCheck;
  #expected = 0;
  /**
   * Sum of the checksums of the past balances checked so far. It is part of the unit's stored
   * checksum over all rows.
   */
  sum = 0;

  constructor(accounts: VerifiedAccounts, runs: RunCheck) {
    this.#runs = runs;
    this.#accounts = accounts;
  }

  /**
   * Checks that the index of past balances has an entry for the account at the booking time (`lo`,
   * `hi`), with the balances replayed so far.
   */
  check(handle: AccountHandle, lo: number, hi: number): void {
    const name = `account ${handle} at ${u64Of(lo, hi)}`;
    const entry = this.#runs.find(HISTORY, Uint32Array.of(handle, hi, lo));
    if (entry === undefined) differ(TABLE, name, 'an entry', 'none');
    const row = historyRows(entry);
    mustEqualBalances(TABLE, name, this.#accounts.balances(handle), row, HistoryRowWord.balances);
    this.#expected += 1;
    this.sum = addSums(this.sum, historySum(row));
  }

  finish(): void {
    mustEqual(TABLE, 'number of entries', this.#expected, this.#runs.count(HISTORY));
  }
}
