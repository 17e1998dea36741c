import { type AccountHandle, NO_ACCOUNT } from './handle.ts';
/**
 * The fields of the result of the account or transfer being applied, apart from its status. One
 * instance is reset and reused, to avoid allocation.
 */
export class EventOutcome {
  /** Low word of the result's timestamp (ns). Both words are held as signed 32-bit integers. */
  timestampLo = 0;
  timestampHi = 0;
  /**
   * The number of the other unit (shard), if the operation prepares, commits or aborts a cross-unit
   * transfer. Otherwise 0.
   */
  unit = 0;
  /**
   * The number that identifies a cross-unit transfer among those from one unit (shard) to another.
   * 0 if the operation is not part of a cross-unit transfer.
   */
  sequence = 0;
  /** The debit account whose balances the result may include, or NO_ACCOUNT. */
  debit: AccountHandle = NO_ACCOUNT;
  credit: AccountHandle = NO_ACCOUNT;
  /**
   * The amount (u128) to report for a cross-unit transfer that is capped at an account's balance:
   * what was booked, or what its retry should assume. Null: none.
   */
  amount: Uint32Array | null = null;

  reset(timestampLo: number, timestampHi: number): void {
    this.timestampLo = timestampLo | 0;
    this.timestampHi = timestampHi | 0;
    this.unit = 0;
    this.sequence = 0;
    this.debit = NO_ACCOUNT;
    this.credit = NO_ACCOUNT;
    this.amount = null;
  }

  /** Replaces the result's timestamp with the u64 at `at`. */
  takeTimestamp(words: Uint32Array, at: number): void {
    this.timestampLo = words[at]! | 0;
    this.timestampHi = words[at + 1]! | 0;
  }

  crossing(unit: number, sequence: number): void {
    this.unit = unit;
    this.sequence = sequence;
  }
}
