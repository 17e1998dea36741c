import type { Account, Balances, Transfer } from './types.ts';

/** What became of a pending transfer. It is `none` for any other transfer. */
export type PendingState = 'none' | 'pending' | 'posted' | 'voided' | 'expired';

/** The options of reads that give one page. */
export interface PageOptions {
  /** The page has at most this many rows. 0 means 8_190. @default 8_190, which is also the most */
  readonly limit?: number;
  /** The token of the page before. The query must be the same, except for its limit. */
  readonly pageToken?: Uint8Array;
}

/**
 * All conditions that are set must be met, even if their value is 0. Only a time of 0 means none.
 */
export interface AccountQuery {
  /**
   * The bounds of the timestamp, or of a transfer's bookedTimestamp, both included. 0 means no
   * bound.
   */
  readonly from?: bigint;
  readonly to?: bigint;
  /** Gives the newest first. */
  readonly reversed?: boolean;
  readonly userData128?: bigint;
  readonly userData64?: bigint;
  readonly userData32?: number;
  readonly ledger?: number;
  readonly code?: number;
  /**
   * Asks this unit alone, from 1 on. It lists every spread account, with the balances of its own
   * part.
   */
  readonly unit?: number;
  /**
   * Gives the balances after all that the unit booked up to and including this time, and leaves out
   * accounts that were created later. It needs `unit`. 0 means now.
   */
  readonly at?: bigint;
}

export interface TransferQuery extends Omit<AccountQuery, 'unit' | 'at'> {
  /** Asks this unit alone, from 1 on, for the transfers whose home unit it is. */
  readonly unit?: number;
  /** The amounts `amountMin` and `amountMax` are included themselves. */
  readonly amountMin?: bigint;
  readonly amountMax?: bigint;
  /** Gives only pending transfers in this state. */
  readonly pendingState?: Exclude<PendingState, 'none'>;
  /**
   * Gives only transfers whose own note has exactly this reference, and is not erased. Order, `from`
   * and `to` then go by their `timestamp`.
   */
  readonly reference?: string;
  /** Adds the transfers' notes. A page then has at most 2,000 rows. */
  readonly notes?: boolean;
}

export interface AccountTransfersQuery extends Omit<AccountQuery, 'ledger' | 'unit' | 'at'> {
  /** Asks this unit alone, from 1 on. Of a spread account it gives its own part. */
  readonly unit?: number;
  /** Gives only transfers that debit the account, or only those that credit it. */
  readonly side?: 'debits' | 'credits';
  /** Adds the account's balances after each transfer. */
  readonly balances?: boolean;
  /** Gives only the blocks that stand on the account. It excludes `balances`. */
  readonly blocks?: boolean;
  /** Adds the transfers' notes. A page then has at most 2,000 rows. */
  readonly notes?: boolean;
  /** Gives only transfers of at least this amount. */
  readonly amountMin?: bigint;
  /** Gives only transfers of at most this amount. */
  readonly amountMax?: bigint;
}

export interface BookedTransfer extends Transfer {
  /** The time at which the debit account's unit booked it. `from` and `to` refer to this time. */
  readonly bookedTimestamp: bigint;
}

export interface AccountTransfer extends Transfer {
  /** The time at which the account's unit booked it. `from` and `to` refer to this time. */
  readonly bookedTimestamp: bigint;
  /** The account's balances after the transfer, if they were asked for. */
  readonly balances?: Balances;
}

export interface Page<Row> {
  readonly rows: readonly Row[];
  /** Null means that this was the last page. */
  readonly nextPageToken: Uint8Array | null;
}

export interface AccountTransfers {
  /** The account at the time of the read. */
  readonly account: Account;
  readonly transfers: readonly AccountTransfer[];
  /** Null means that this was the last page. */
  readonly nextPageToken: Uint8Array | null;
}

export interface AccountBalance extends Balances {
  /** The account's ledger. */
  readonly ledger: number;
  /** Nothing that will be booked later can change this answer. */
  readonly final: boolean;
  /** The present balance has the account's flags `closed` and `debitsBlocked`, if either is set. */
  readonly flags?: number;
}

interface EventBase {
  /** The time at which the unit booked it. */
  readonly timestamp: bigint;
  /** `watch({ unit, cursor })` continues after this event. */
  readonly cursor: Uint8Array;
}

export interface AccountEvent extends EventBase {
  readonly kind: 'account_created';
  /** The account has no balances here. */
  readonly account: Account;
}

interface TransferEventBase extends EventBase {
  /** The side that the unit holds. A transfer between units makes an event in each of them. */
  readonly side: 'both' | 'debit' | 'credit';
  /** The account after the event, or null if another unit holds it. */
  readonly debitAccount: EventAccount | null;
  readonly creditAccount: EventAccount | null;
}

/**
 * An account with its balances after an event, and the flags that it has now. Older servers give
 * only the balances.
 */
export type EventAccount = Balances & Partial<Account>;

export interface TransferEvent extends TransferEventBase {
  readonly kind: 'transfer' | 'pending' | 'posted' | 'voided';
  readonly transfer: Transfer;
  /**
   * The amount that was requested. It differs from `transfer.amount` if the ledger could not, or
   * need not, book all of it.
   */
  readonly requestedAmount: bigint;
  /** The pending transfer that was posted or voided, in its new state, and otherwise null. */
  readonly pendingTransfer: Transfer | null;
}

export interface ExpiryEvent extends TransferEventBase {
  readonly kind: 'expired';
  readonly pendingTransfer: Transfer;
}

export type LedgerEvent = AccountEvent | TransferEvent | ExpiryEvent;

/**
 * The note of a transfer was erased. Only a watch with `notes` gives this, and only for the unit
 * that stores the note, which need not be one that has given the transfer.
 */
export interface NoteErasedEvent extends EventBase {
  readonly kind: 'note_erased';
  readonly transferId: bigint;
  /** This tells the transfer from one with the same id that another unit has booked. */
  readonly transferTimestamp: bigint;
  readonly ledger: number;
}

/** Events that a server has sent together. There may be none if the batch says `isCaughtUp`. */
export interface EventBatch<Event = LedgerEvent> {
  readonly events: readonly Event[];
  /**
   * With this batch the watch has given all that the unit had acknowledged when the watch began, or
   * when it last said so.
   */
  readonly isCaughtUp: boolean;
  /**
   * The watch has passed rows after its last event, such as those outside the caller's grants. Resume
   * with this cursor, or a horizon may pass that of the event. It comes at most once an hour.
   */
  readonly cursor?: Uint8Array;
  /** A server was lost or could not be reached since the batch before, or since the beginning. */
  readonly isResumed: boolean;
}

export interface WatchOptions {
  /** The number of the unit, from 1 on. `topology` lists the units. */
  readonly unit: number;
  /** Gives only events after this time. @default 0n, all */
  readonly after?: bigint;
  /** Gives only events after the one with this cursor, instead of a time. */
  readonly cursor?: Uint8Array;
  /** Aborting this signal ends the watch, without an error. */
  readonly signal?: AbortSignal | undefined;
  /**
   * The watch rejects if no server could be reached for this many milliseconds, from 1 to 2^31-1,
   * and at the latest after the client's `retryWindowMs`. @default `retryWindowMs`
   */
  readonly timeoutMs?: number | undefined;
}

export interface NoteWatchOptions extends WatchOptions {
  /** Adds the transfers' notes as they are now, and events of the kind `note_erased`. */
  readonly notes: boolean;
}
