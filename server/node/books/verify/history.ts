import type { Statement } from 'better-sqlite3';
import type { AccountHandle } from '../../../../ledger/handle.ts';
import { HistoryRowWord } from '../../../../ledger/layout.ts';
import { addSums, historySum } from '../../../core/books/sum.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { u64Of } from '../file/columns.ts';
import { NUMBERS } from '../file/connection.ts';
import { historyRow } from '../read/history-reader.ts';
import { HISTORY, historyRows } from '../runs/entries.ts';
import { mustEqualBalances, type VerifiedAccounts } from './accounts.ts';
import { checkedAfter } from './chunk.ts';
import { differ, mustEqual } from './difference.ts';
import type { RunCheck } from './runs.ts';

const TABLE = 'history';

/**
 * Checks that the history has an entry for exactly the rows that need one, with the balances after
 * that row.
 */
export class HistoryCheck {
  readonly #file: CheckedFile;
  readonly #accounts: VerifiedAccounts;
  readonly #runs: RunCheck;
  readonly #at: Statement;
  #expected = 0;
  /** The sum of the entries' checksums, to be compared with `meta`. */
  sum = 0;

  constructor(file: CheckedFile, accounts: VerifiedAccounts, runs: RunCheck) {
    this.#runs = runs;
    this.#file = file;
    this.#accounts = accounts;
    this.#at = file.database
      .prepare('SELECT balances FROM history WHERE account = ? AND timestamp = ?')
      .pluck();
  }

  /**
   * Checks the entry for the row of this timestamp: its balances must be those that the account has
   * now.
   */
  check(handle: AccountHandle, lo: number, hi: number): void {
    const name = `account ${handle} at ${u64Of(lo, hi)}`;
    const entry = this.#runs.find(HISTORY, Uint32Array.of(handle, hi, lo));
    const row = entry === undefined ? this.#inTable(handle, lo, hi, name) : historyRows(entry);
    mustEqualBalances(TABLE, name, this.#accounts.balances(handle), row, HistoryRowWord.balances);
    this.#expected += 1;
    this.sum = addSums(this.sum, historySum(row));
  }

  finish(): void {
    const count = this.#file.database
      .prepare('SELECT count(*) FROM history WHERE timestamp > ?')
      .pluck();
    const after = checkedAfter(this.#file);
    const found =
      this.#file.reading(TABLE, () => count.get(after) as number) + this.#runs.count(HISTORY);
    if (found !== this.#expected) this.#nameLost(after);
    mustEqual(TABLE, 'number of entries', this.#expected, found);
  }

  #inTable(handle: AccountHandle, lo: number, hi: number, name: string): Uint32Array {
    const blob = this.#file.reading(TABLE, () => this.#at.get(handle, u64Of(lo, hi)));
    if (blob === undefined) differ(TABLE, name, 'an entry', 'none');
    const row = historyRow(handle, lo, hi, blob as Uint8Array);
    if (row === null) differ(TABLE, name, 'an entry that fits its CRC-32', 'one that fails it');
    return row;
  }

  /**
   * All entries that must be there are there, so some account has too many. This names the first
   * such account.
   */
  #nameLost(after: bigint): void {
    const next = this.#file.database
      .prepare(
        `SELECT account, count(*) FROM history WHERE account > ? AND timestamp > ?
         GROUP BY account ORDER BY account LIMIT ${NUMBERS}`,
      )
      .raw();
    let last = -1;
    for (;;) {
      const all = this.#file.reading(TABLE, () => next.all(last, after)) as [number, number][];
      if (all.length === 0) return;
      for (const [handle, entries] of all) {
        const known = handle < this.#accounts.count;
        const expected = known ? this.#accounts.historyCount(handle as AccountHandle) : 0;
        if (entries > expected)
          differ(TABLE, `number of entries of account ${handle}`, expected, entries);
        last = handle;
      }
    }
  }
}
