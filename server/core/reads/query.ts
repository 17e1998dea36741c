import type { PendingState } from '../../../ledger/layout.ts';
import type { Scope } from '../access/scope.ts';

/**
 * The filter and paging of a query for accounts or transfers. All conditions that are present must
 * be met; an absent one matches everything.
 */
export interface AccountFilter {
  /**
   * Start of the inclusive time range, in ns: of creation for accounts, or of booking in the unit
   * for transfers. 0n means no bound.
   */
  readonly fromTimestamp: bigint;
  /** End of the inclusive time range, in ns. 2^63-1 means no bound. */
  readonly toTimestamp: bigint;
  readonly reversed: boolean;
  /** Maximum number of rows in the page, from 1 to READ_ROWS_MAX. */
  readonly limit: number;
  /** The token from the previous page. Absent or empty for the first page. */
  readonly pageToken?: Uint8Array;
  readonly userData128?: bigint;
  readonly userData64?: bigint;
  readonly userData32?: number;
  readonly ledger?: number;
  readonly code?: number;
  /**
   * Queries only this unit. For an account that is sharded over all units, that returns only this
   * unit's shard.
   */
  readonly unit?: number;
  /**
   * The caller's access scope. Only accounts in it are returned, and transfers with at least one
   * such account.
   */
  readonly scope?: Scope;
}

export interface AccountsRequest extends AccountFilter {
  /** Reports balances as of this time (ns), and omits accounts created later. Requires `unit`. */
  readonly at?: bigint;
}

export interface TransferFilter extends AccountFilter {
  /** The lowest amount to match. Both it and `amountMax` are inclusive. */
  readonly amountMin?: bigint;
  readonly amountMax?: bigint;
  readonly pendingState?: PendingState;
  /**
   * Matches transfers whose remittance information has this payment reference, in UTF-8. The time
   * range and order then use the transfers' own timestamps, not the times at which a unit booked
   * them.
   */
  readonly reference?: Uint8Array;
  /**
   * Also lists transfers that count as archived but are still in this server's database, instead of
   * failing with `archived`. It is used only to find transfers whose remittance information must be
   * erased.
   */
  readonly pastHorizon?: boolean;
  /** Whether the API service should add the transfers' notes (remittance data) to the rows. */
  readonly notes?: boolean;
}

export type AmountBounds = Pick<TransferFilter, 'amountMin' | 'amountMax'>;

export interface AccountTransfersRequest extends AccountFilter, AmountBounds {
  /** The account's id, as 4 u32 words. */
  readonly accountId: Uint32Array;
  /** Limits the result to transfers that debit the account, or to those that credit it. */
  readonly side?: 'debits' | 'credits';
  readonly balances?: boolean;
  /**
   * Returns only the blocks (freezes) in force on the account. Can't be combined with `balances`.
   */
  readonly blocks?: boolean;
  /** Whether the API service should add the transfers' notes (remittance data) to the rows. */
  readonly notes?: boolean;
  /**
   * Limits the rows scanned to about the page size, even if the page then comes back short. It
   * bounds the work of a request that reads many accounts' statements.
   */
  readonly isBrief?: boolean;
}
