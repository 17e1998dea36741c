/** The numbers are those of proto/evenkeel/v1/ledger.proto. */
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

/** One thing that happened in a unit. */
export interface FeedEvent {
  readonly kind: EventKind;
  /** The unit booked the event at this time. */
  readonly timestamp: bigint;
  /** A feed that starts from this cursor goes on after the event. */
  readonly cursor: Uint8Array;
  /** Only `accountCreated` has the account's record here, without balances. */
  readonly account: Uint32Array | null;
  /**
   * The transfer's row (TRANSFER_ROW_WORDS), with its state as of the event; null for `expired` and
   * `accountCreated`.
   */
  readonly transfer: Uint32Array | null;
  /** The requested amount in four words, if another one was booked. */
  readonly requested: Uint32Array | null;
  /**
   * The row of the pending transfer in its new state; null unless this event has posted, voided or
   * expired it.
   */
  readonly pending: Uint32Array | null;
  readonly side: EventSide;
  /** The balances after the event (BALANCES_WORDS); null for a side that another unit holds. */
  readonly debitBalances: Uint32Array | null;
  readonly creditBalances: Uint32Array | null;
  /** The records of the same accounts, without balances. */
  readonly debitAccount: Uint32Array | null;
  readonly creditAccount: Uint32Array | null;
  /** The packed notes of `transfer` and `pending`, once they have been added (noted-events.ts). */
  readonly note?: Uint32Array | null;
  readonly pendingNote?: Uint32Array | null;
  /** Only `noteErased` has this. It begins as a note does, with id, timestamp and ledger. */
  readonly erasure?: Uint32Array;
}
