import { ClientError } from './error.ts';
import type { Note } from './note.ts';
import { type NewAccount, type NewTransfer, TransferFlag } from './types.ts';

/** A post with this amount takes everything that was reserved. */
export const AMOUNT_ALL = 2n ** 128n - 1n;

/** Accounts have the same bit for this flag. */
const { linked } = TransferFlag;

/**
 * The fields of a pending transfer that are needed to resolve it. Its accounts tell which unit
 * holds it.
 */
export type PendingTransfer = Pick<NewTransfer, 'id' | 'debitAccountId' | 'creditAccountId'>;

/**
 * Makes a chain of these events, so that all of them are done or none. Send it in one request,
 * which may hold several chains. The accounts may live in any units. `isChainDone` reads its
 * results.
 */
export function chain<T extends NewAccount | NewTransfer>(
  events: readonly T[],
): (T & { readonly flags: number })[] {
  if (events.length === 0)
    throw new ClientError('invalid_argument', 'chain: no events, at least 1');
  const last = events.length - 1;
  return events.map((event, i) => {
    const flags = event.flags ?? 0;
    return { ...event, flags: i < last ? flags | linked : flags & ~linked };
  });
}

/**
 * Tells whether a whole chain is done, now or by an earlier try. In the latter case its first event
 * answers `exists` and the others `linked_event_failed`, because a chain is never done in part.
 * Pass the results of one chain, whose ids must be in no other.
 */
export function isChainDone(results: readonly { readonly status: string }[]): boolean {
  const [first, ...others] = results;
  if (first?.status === 'created') return others.every(({ status }) => status === 'created');
  return (
    first?.status === 'exists' && others.every(({ status }) => status === 'linked_event_failed')
  );
}

/**
 * Makes a transfer that reserves its amount until it is posted or voided, or for `timeout` seconds
 * (0 = for ever).
 */
export function pending(transfer: NewTransfer, timeout = 0): NewTransfer {
  return { ...transfer, flags: (transfer.flags ?? 0) | TransferFlag.pending, timeout };
}

/**
 * Posts `amount` of what `of` has reserved, and releases the rest. Without `amount`, or with
 * `undefined`, it posts everything, and with 0n nothing.
 */
export function post(
  of: PendingTransfer,
  {
    id,
    amount = AMOUNT_ALL,
    note,
  }: { readonly id: bigint; readonly amount?: bigint; readonly note?: Note | undefined },
): NewTransfer {
  return resolution(of, id, amount, TransferFlag.postPendingTransfer, note);
}

/** Releases everything that `of` has reserved. */
export function voidOf(
  of: PendingTransfer,
  { id, note }: { readonly id: bigint; readonly note?: Note | undefined },
): NewTransfer {
  return resolution(of, id, 0n, TransferFlag.voidPendingTransfer, note);
}

/** The ledger, the code and the user data are those of the pending transfer. */
function resolution(
  of: PendingTransfer,
  id: bigint,
  amount: bigint,
  flags: number,
  note?: Note,
): NewTransfer {
  const { id: pendingId, debitAccountId, creditAccountId } = of;
  const transfer = {
    id,
    debitAccountId,
    creditAccountId,
    amount,
    pendingId,
    ledger: 0,
    code: 0,
    flags,
  };
  return note === undefined ? transfer : { ...transfer, note };
}
