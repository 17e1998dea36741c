import { hasFlag } from '../../../ledger/fields.ts';
import { AccountFlag, HISTORY_EVERY } from '../../../ledger/layout.ts';
import type { HistoryBalances } from '../../core/books/books.ts';
import { TIMESTAMP_MAX } from '../../core/reads/source.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { HISTORY, timestampOf } from '../runs/entries.ts';
import { type RunReader, runKey } from '../runs/reader.ts';
import { probeAccount } from './image-reader.ts';

/**
 * Reads accounts' past balances from the history index. It is sparse: it has the balances after
 * every 64th transfer of an account, or after each one if the account has the `history` flag.
 */
export class HistoryReader {
  readonly #file: CheckedFile;
  readonly #runs: RunReader;

  constructor(file: CheckedFile, runs: RunReader) {
    this.#runs = runs;
    this.#file = file;
  }

  /**
   * Returns a timestamp from which to walk backwards through an account's transfers, to get the
   * first `rows` of them from the time `from` on. It is taken from the sparse balance history; null
   * if that has no entry so late.
   */
  timestampFrom(accountId: Uint32Array, from: bigint, rows: number): bigint | null {
    if (from > TIMESTAMP_MAX) return null;
    return this.#reading(() => {
      // An unverified "not found" is safe here: the walk then starts at the newest row, with the
      // same result.
      const account = probeAccount(this.#file, accountId);
      if (account === null) return null;
      const { handle, row } = account;
      const everyRow = hasFlag(row, 0, AccountFlag.history);
      const skip = everyRow ? rows : Math.ceil(rows / HISTORY_EVERY);
      const entry = this.#find(handle, from, TIMESTAMP_MAX, skip, false);
      return entry && timestampOf(HISTORY, entry, 0);
    });
  }

  /** Returns the account's newest stored balances at or before `timestamp`, or null. */
  balancesAt(handle: number, timestamp: bigint): HistoryBalances | null {
    const until = timestamp < TIMESTAMP_MAX ? timestamp : TIMESTAMP_MAX;
    return this.#reading(() => {
      const entry = until < 0n ? null : this.#find(handle, 0n, until, 0, true);
      if (entry === null) return null;
      return {
        rowTimestamp: timestampOf(HISTORY, entry, 0),
        balances: entry.slice(HISTORY.keyWords),
      };
    });
  }

  #reading<T>(read: () => T): T {
    return this.#file.reading('history', () => this.#runs.reading(read));
  }

  #find(
    handle: number,
    from: bigint,
    to: bigint,
    skip: number,
    reversed: boolean,
  ): Uint32Array | null {
    const [low, high] = [runKey([handle], from), runKey([handle], to)];
    return this.#runs.find(HISTORY, { low, high, skip, limit: 1, reversed })[0] ?? null;
  }
}
