import type { AccountHandle } from '../../../ledger/handle.ts';
import { HistoryRowWord } from '../../../ledger/layout.ts';
import { addSums, historySum } from '../../core/books/sum.ts';
import { u64Of } from '../file/columns.ts';
import { HISTORY, historyRows } from '../runs/entries.ts';
import { mustEqualBalances, type VerifiedAccounts } from './accounts.ts';
import { differ, mustEqual } from './difference.ts';
import type { RunCheck } from './runs.ts';

const TABLE = 'history';
/** Maximum number of entries that are looked up together. */
const QUEUED_MAX = 65_536;

/**
 * Verifies the sparse index of past balances. It must have an entry for every 64th transfer of an
 * account (each one with the `history` flag) and no others, with the account's balances after that
 * transfer.
 */
export class HistoryCheck {
  readonly #accounts: VerifiedAccounts;
  readonly #runs: RunCheck;
  /** The expected entries that have not been looked up yet. */
  readonly #queue = new Uint32Array(QUEUED_MAX * HISTORY.entryWords);
  #queued = 0;
  #found = 0;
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
   * Expects an entry for the account at the booking time (`lo`, `hi`), with the balances replayed so
   * far. It is looked up later, at the latest by `lookUpQueued`.
   */
  expect(handle: AccountHandle, lo: number, hi: number): void {
    if (this.#queued === QUEUED_MAX) this.lookUpQueued();
    const at = this.#queued * HISTORY.entryWords;
    this.#queue.set([handle, hi, lo], at);
    this.#queue.set(this.#accounts.balances(handle), at + HISTORY.keyWords);
    this.#queued += 1;
  }

  /** Looks up the expected entries in key order, so that each block of the index is read only once. */
  lookUpQueued(): void {
    const { entryWords, keyWords } = HISTORY;
    const queue = this.#queue;
    const offsets = Uint32Array.from({ length: this.#queued }, (_, i) => i * entryWords);
    for (const at of offsets.sort((a, b) => queue[a]! - queue[b]! || a - b)) {
      const name = `account ${queue[at]} at ${u64Of(queue[at + 2]!, queue[at + 1]!)}`;
      const entry = this.#runs.find(HISTORY, queue.subarray(at, at + keyWords));
      if (entry === undefined) differ(TABLE, name, 'an entry', 'none');
      const row = historyRows(entry);
      const balances = queue.subarray(at + keyWords, at + entryWords);
      mustEqualBalances(TABLE, name, balances, row, HistoryRowWord.balances);
      this.sum = addSums(this.sum, historySum(row));
    }
    this.#found += this.#queued;
    this.#queued = 0;
  }

  finish(): void {
    mustEqual(TABLE, 'number of entries', this.#found, this.#runs.count(HISTORY));
  }
}
