/**
 * The input of the linearizability check, which asks whether one sequential ledger (ledger/model)
 * could have returned the responses that clients got. It knows nothing of sharding.
 *
 * The final books determine which transactions were booked, with which amounts, and which pending
 * transfers expired. They also suggest an order, which is tried first. A wrong suggestion only
 * costs time: a history passes only by an order in which the model returns every response.
 */
import type { AccountFields, TransferFields } from '../../../ledger/model/fields.ts';
import { TransferStatus } from '../../../ledger/status.ts';

export interface ClientHistory {
  readonly accounts: readonly AccountFields[];
  readonly transactions: readonly Transaction[];
  readonly expiries: readonly HoldExpiry[];
  readonly assumed: readonly AssumedBooking[];
}

/**
 * The interval in which an operation may have taken effect, on the clients' clock. Both ends are
 * inclusive.
 */
export interface TimeSpan {
  readonly fromMs: number;
  readonly toMs: number;
}

/** One transfer or one chain of linked transfers, however many requests have sent it. */
export interface Transaction {
  readonly events: readonly TransferFields[];
  /** When it was first requested, on the clients' clock. */
  readonly fromMs: number;
  readonly responses: readonly ClientResponse[];
  /** How the final books have booked it, or null if they haven't. */
  readonly booking: ActualBooking | null;
  /**
   * The transaction that must precede it: the previous one of its request, if that request had its
   * accounts to itself. Otherwise null.
   */
  readonly follows: Transaction | null;
}

/**
 * One response to a transaction, with a `TransferStatus` for each transfer. It spans the time from
 * request to response.
 */
export interface ClientResponse extends TimeSpan {
  readonly client: number;
  readonly statuses: readonly number[];
}

/**
 * A guess, from the final books, at a booking's position in the serial order. It only guides the
 * search.
 */
export interface OrderHint {
  /** Estimated position in the serial order. A lower rank probably took effect earlier. */
  readonly rank: number;
  /**
   * The unit that booked it. A consistent read probably shows a prefix of each group's bookings.
   */
  readonly group: number;
}

export interface ActualBooking extends OrderHint {
  readonly amounts: readonly bigint[];
}

/** The expiry of the pending transfer `hold`, which happened at `fromMs` or later. */
export interface HoldExpiry extends OrderHint {
  readonly hold: TransferFields;
  readonly fromMs: number;
}

/**
 * Transfers that are exempt from the linearizability guarantee, such as imports. The model books
 * them as the final books have them, without checking their results.
 */
export interface AssumedBooking extends TimeSpan, OrderHint {
  readonly records: readonly TransferFields[];
}

/**
 * Whether a response says that the transaction is booked, now or earlier. A chain that was booked
 * earlier gets `exists` for its first transfer.
 */
export function saysBooked({ statuses }: Pick<ClientResponse, 'statuses'>): boolean {
  return statuses[0] === TransferStatus.created || statuses[0] === TransferStatus.exists;
}

/**
 * Whether a response leaves it unknown if an earlier attempt was booked, because the id is too old
 * or archived.
 */
export function isInconclusive({ statuses }: Pick<ClientResponse, 'statuses'>): boolean {
  const status = statuses[decidingMember(statuses)];
  return status === TransferStatus.id_too_old || status === TransferStatus.exists_archived;
}

/** Returns the index of the transfer that made a chain fail, or 0 if none did. */
export function decidingMember(statuses: readonly number[]): number {
  return Math.max(
    0,
    statuses.findIndex((status) => status !== TransferStatus.linked_event_failed),
  );
}
