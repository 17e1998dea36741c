import { ClientError } from './error.ts';
import type { Note } from './note.ts';
import { type NewAccount, type NewTransfer, TransferFlag } from './types.ts';

/** The amount with which a post takes everything that its pending transfer has reserved. */
export const AMOUNT_ALL = 2n ** 128n - 1n;

/** The `linked` flag, which is the same bit for accounts and transfers. */
const { linked } = TransferFlag;

/**
 * The fields of a pending transfer that are needed to post or void it. The accounts identify the
 * unit that holds it.
 */
export type PendingTransfer = Pick<NewTransfer, 'id' | 'debitAccountId' | 'creditAccountId'>;

/**
 * Links accounts or transfers into a chain, so that all of them succeed or none does. Send it in
 * one request, which may hold several chains. The accounts may live in any units. `isChainDone`
 * interprets the results.
 */
export function chain<T extends NewAccount | NewTransfer>(
  events: readonly T[],
): (T & { readonly flags: number })[] {
  if (events.length === 0)
    throw new ClientError('invalid_argument', 'chain: no events, needs at least 1');
  const last = events.length - 1;
  return events.map((event, i) => {
    const flags = event.flags ?? 0;
    return { ...event, flags: i < last ? flags | linked : flags & ~linked };
  });
}

/**
 * Returns whether a chain of linked accounts or transfers has succeeded, now or in an earlier
 * attempt. In the latter case its first result is `exists` and the others are
 * `linked_event_failed`. Pass the results of one chain, whose ids must be in no other.
 */
export function isChainDone(results: readonly { readonly status: string }[]): boolean {
  const [first, ...others] = results;
  if (first?.status === 'created') return others.every(({ status }) => status === 'created');
  return (
    first?.status === 'exists' && others.every(({ status }) => status === 'linked_event_failed')
  );
}

/**
 * Builds a pending transfer (a hold), which reserves its amount until it is posted or voided, or
 * for `timeout` seconds. The default is the transfer's own timeout, and 0 means no expiry.
 */
export function pending(transfer: NewTransfer, timeout = transfer.timeout ?? 0): NewTransfer {
  return { ...transfer, flags: (transfer.flags ?? 0) | TransferFlag.pending, timeout };
}

/**
 * Builds the transfer that posts `amount` of the pending transfer `of`, and releases the rest.
 * Without `amount`, or with `undefined`, it posts everything, and with 0n nothing.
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

/** Builds the transfer that voids the pending transfer `of`, and so releases its whole amount. */
export function voidOf(
  of: PendingTransfer,
  { id, note }: { readonly id: bigint; readonly note?: Note | undefined },
): NewTransfer {
  return resolution(of, id, 0n, TransferFlag.voidPendingTransfer, note);
}

/**
 * Builds a post or a void. Its ledger, code and user data are left 0, so they are inherited from
 * the pending transfer.
 */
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
