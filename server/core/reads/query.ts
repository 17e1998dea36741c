import type { PendingState } from '../../../ledger/layout.ts';
import type { Scope } from '../access/scope.ts';

/** An absent condition accepts everything. All conditions that are present must be met. */
export interface AccountQuery {
  /**
   * The range of creation times for accounts, or of row timestamps for transfers, in ns and with
   * both ends included. 0n and 2^63-1 mean that there is no bound.
   */
  readonly fromTimestamp: bigint;
  readonly toTimestamp: bigint;
  readonly reversed: boolean;
  /** The limit is 1 .. READ_ROWS_MAX. */
  readonly limit: number;
  /** The token is absent or empty for the first page. */
  readonly pageToken?: Uint8Array;
  readonly userData128?: bigint;
  readonly userData64?: bigint;
  readonly userData32?: number;
  readonly ledger?: number;
  readonly code?: number;
  /** Only this unit is asked. Of a spread account it gives its own part. */
  readonly unit?: number;
  /** Only accounts inside count, and transfers that have one. */
  readonly scope?: Scope;
}

export interface AccountsRequest extends AccountQuery {
  /** The balances are those of this time, in ns, and later accounts are left out. Needs `unit`. */
  readonly at?: bigint;
}

export interface TransferQuery extends AccountQuery {
  /** The range includes both ends. */
  readonly amountMin?: bigint;
  readonly amountMax?: bigint;
  readonly pendingState?: PendingState;
  /** The UTF-8 of a note's reference. Range and order then go by the transfers' own timestamps. */
  readonly reference?: Uint8Array;
  /** Lists the rows behind the horizon that are not deleted, where other queries fail. Only for erasures. */
  readonly pastHorizon?: boolean;
  /** The service adds notes to the rows. */
  readonly notes?: boolean;
}

export type AmountBounds = Pick<TransferQuery, 'amountMin' | 'amountMax'>;

export interface AccountTransfersRequest extends AccountQuery, AmountBounds {
  /** The account's id has four words. */
  readonly accountId: Uint32Array;
  /** Limits the result to transfers that debit the account, or to those that credit it. */
  readonly side?: 'debits' | 'credits';
  readonly balances?: boolean;
  /** Limits the result to the blocks that stand on the account. It excludes `balances`. */
  readonly blocks?: boolean;
  /** The service adds notes to the rows. */
  readonly notes?: boolean;
  /** The call looks at hardly more rows than its limit, since it is one of many in a request. */
  readonly isBrief?: boolean;
}
