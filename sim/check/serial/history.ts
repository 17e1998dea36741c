/**
 * This folder decides whether one sequential ledger (ledger/model) could have given the answers
 * that clients got. It knows nothing of units, crossings or earmarks.
 *
 * The final books say which transactions were booked, with which amounts, and which holds expired.
 * They also suggest an order, which is tried first. A wrong suggestion costs time, and can never
 * make a history pass: only an order in which the model gives every answer does.
 */
import type { AccountFields, TransferFields } from '../../../ledger/model/fields.ts';
import { TransferStatus } from '../../../ledger/status.ts';

export interface History {
  readonly accounts: readonly AccountFields[];
  readonly transactions: readonly Transaction[];
  readonly expiries: readonly Expiry[];
  readonly given: readonly Given[];
}

/** When something may have happened. All times are on the clients' clock, and ends count. */
export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

/** One transfer or one chain, however many requests have sent it. */
export interface Transaction {
  readonly events: readonly TransferFields[];
  /** The time of its first request. */
  readonly fromMs: number;
  readonly answers: readonly Answer[];
  /** Null if the final books don't have it. */
  readonly booking: Booking | null;
  /** The transaction before it, in a request that was alone on its accounts. */
  readonly follows: Transaction | null;
}

export interface Answer extends Span {
  readonly client: number;
  readonly statuses: readonly number[];
}

export interface Hint {
  /** What has a lower rank probably took effect earlier. */
  readonly rank: number;
  /** A consistent read probably has the first few of each group. */
  readonly group: number;
}

export interface Booking extends Hint {
  readonly amounts: readonly bigint[];
}

/** A hold expired, at `fromMs` or later. */
export interface Expiry extends Hint {
  readonly hold: TransferFields;
  readonly fromMs: number;
}

/** These transfers are outside the promise, so they count as the books have them. */
export interface Given extends Span, Hint {
  readonly records: readonly TransferFields[];
}

/** A chain that was booked before is answered with `exists` for its first member. */
export function saysBooked({ statuses }: Pick<Answer, 'statuses'>): boolean {
  return statuses[0] === TransferStatus.created || statuses[0] === TransferStatus.exists;
}

/** With these statuses the ledger does not tell whether an earlier try was booked. */
export function leavesOpen({ statuses }: Pick<Answer, 'statuses'>): boolean {
  const status = statuses[decidingMember(statuses)];
  return status === TransferStatus.id_too_old || status === TransferStatus.exists_archived;
}

/** Returns the member that has made a chain fail, or 0. */
export function decidingMember(statuses: readonly number[]): number {
  return Math.max(
    0,
    statuses.findIndex((status) => status !== TransferStatus.linked_event_failed),
  );
}
