/** The kinds of change-feed events, numbered as in proto/evenkeel/v1/ledger.proto. */
export const EventKind = {
  accountCreated: 1,
  transfer: 2,
  pending: 3,
  posted: 4,
  voided: 5,
  expired: 6,
  noteErased: 7,
} as const;
export type EventKind = (typeof EventKind)[keyof typeof EventKind];

export const EventSide = { both: 0, debit: 1, credit: 2 } as const;
export type EventSide = (typeof EventSide)[keyof typeof EventSide];

/**
 * One event of a unit's change feed: a new account, a transfer, the expiry of a pending transfer,
 * or the erasure of a transfer's remittance information.
 */
export interface FeedEvent {
  readonly kind: EventKind;
  /** The time at which the unit booked the event, in ns. */
  readonly timestamp: bigint;
  /** The cursor with which a feed resumes after this event. */
  readonly cursor: Uint8Array;
  /** The new account's record, without balances. Null unless the kind is `accountCreated`. */
  readonly account: Uint32Array | null;
  /**
   * The transfer's row (TRANSFER_ROW_WORDS), with its pending state as of the event. Null for
   * `expired`, `accountCreated` and `noteErased`.
   */
  readonly transfer: Uint32Array | null;
  /** The requested amount (u128), if a different amount was booked. Otherwise null. */
  readonly requested: Uint32Array | null;
  /**
   * The pending transfer's row in its new state, if this event posted, voided or expired it.
   * Otherwise null.
   */
  readonly pending: Uint32Array | null;
  readonly side: EventSide;
  /**
   * The debit account's balances after the event (BALANCES_WORDS). Null if another unit holds the
   * account.
   */
  readonly debitBalances: Uint32Array | null;
  readonly creditBalances: Uint32Array | null;
  /** The debit account's record, without balances. Null if another unit holds the account. */
  readonly debitAccount: Uint32Array | null;
  readonly creditAccount: Uint32Array | null;
  /**
   * The packed remittance information of the event's transfer. Null if it has none, and undefined
   * if it has not been loaded.
   */
  readonly note?: Uint32Array | null;
  /**
   * The packed remittance information of the pending transfer that the event resolves. Null if
   * there is none, and undefined if it has not been loaded.
   */
  readonly pendingNote?: Uint32Array | null;
  /**
   * Only for the kind `noteErased`: the packed id, timestamp and ledger of the transfer whose
   * remittance information was erased (offsets in `NoteWord`).
   */
  readonly erasure?: Uint32Array;
}
