import { TransferStatus as S } from '../status.ts';
import { AccountBit, BLOCKS, Flag, has, type TransferFields, U128_MAX } from './fields.ts';
import type { ModelBooking, ModelPending, ModelState, PendingName } from './state.ts';

/**
 * Applies a post or void whose id is new, at time `at`, and returns the status. `event` has the
 * timestamp to be stored.
 */
export function resolvePending(state: ModelState, event: TransferFields, at: bigint): number {
  const early = statusOfFields(event);
  if (early !== null) return early;
  if (!state.transfers.has(event.pendingId)) return S.pending_transfer_not_found;
  const pending = state.pendings.get(event.pendingId);
  if (pending === undefined) return S.pending_transfer_not_pending;
  const record = inherited(event, pending.record);
  const status = statusAgainst(record, pending) ?? statusOfState(state, record, pending, at);
  if (status !== null) return status;
  bookEnd(state, record, pending, event.amount);
  return S.created;
}

/**
 * Books a transfer that posts or voids `pending`, in the tests' reference model. `record` must be
 * validated, with the fields that the client omitted copied from the pending transfer. `requested`
 * is the amount that the client sent.
 */
export function bookEnd(
  state: ModelState,
  record: TransferFields,
  pending: ModelPending,
  requested: bigint,
): void {
  state.set(state.transfers, record.id, record);
  const { timestamp } = record;
  const name = has(record, Flag.post) ? 'posted' : 'voided';
  release(state, pending, name, { kind: 'transfer', timestamp, record, requested });
}

export function expirePending(state: ModelState, pending: ModelPending, timestamp: bigint): void {
  const { record } = pending;
  const booking = { kind: 'expiry', timestamp, record, requested: record.amount } as const;
  release(state, pending, 'expired', booking);
}

/**
 * Ends a pending transfer and releases its whole amount. A void or an expiry reopens the accounts
 * that the transfer had closed.
 */
function release(
  state: ModelState,
  pending: ModelPending,
  name: PendingName,
  booking: Omit<ModelBooking, 'debit' | 'credit' | 'pending'>,
): void {
  const { record } = pending;
  const isPost = name === 'posted';
  if (!isPost && has(record, Flag.closingDebit)) state.setClosed(record.debit, false);
  if (!isPost && has(record, Flag.closingCredit)) state.setClosed(record.credit, false);
  if (has(record, BLOCKS)) state.setBlock(record, false);
  state.set(state.pendings, record.id, { ...pending, state: name });
  const posted = isPost ? booking.record.amount : 0n;
  state.book({ ...booking, pending: { id: record.id, state: name } }, -record.amount, posted);
}

/** Returns a post or void with its omitted fields filled in from its pending transfer. */
export function inherited(event: TransferFields, pending: TransferFields): TransferFields {
  const all = has(event, Flag.post) ? U128_MAX : 0n;
  return {
    ...event,
    debit: event.debit || pending.debit,
    credit: event.credit || pending.credit,
    amount: event.amount === all ? pending.amount : event.amount,
    userData128: event.userData128 || pending.userData128,
    userData64: event.userData64 || pending.userData64,
    userData32: event.userData32 || pending.userData32,
    ledger: event.ledger || pending.ledger,
    code: event.code || pending.code,
  };
}

function statusOfFields(event: TransferFields): number | null {
  const others = Flag.pending | Flag.balancingDebit | Flag.balancingCredit | Flag.overdrawing;
  const closing = Flag.closingDebit | Flag.closingCredit;
  if (has(event, others | closing)) return S.flags_are_mutually_exclusive;
  if (has(event, Flag.post) && has(event, Flag.void)) return S.flags_are_mutually_exclusive;
  if (has(event, BLOCKS) && has(event, Flag.post | Flag.imported))
    return S.flags_are_mutually_exclusive;
  if (event.pendingId === 0n) return S.pending_id_must_not_be_zero;
  if (event.pendingId === U128_MAX) return S.pending_id_must_not_be_int_max;
  if (event.pendingId === event.id) return S.pending_id_must_be_different;
  if (event.timeout !== 0) return S.timeout_reserved_for_pending_transfer;
  return null;
}

function statusAgainst(given: TransferFields, pending: ModelPending): number | null {
  const { record, state } = pending;
  if (given.debit !== record.debit) return S.pending_transfer_has_different_debit_account_id;
  if (given.credit !== record.credit) return S.pending_transfer_has_different_credit_account_id;
  if (given.ledger !== record.ledger) return S.pending_transfer_has_different_ledger;
  if (given.code !== record.code) return S.pending_transfer_has_different_code;
  if ((given.flags & BLOCKS) !== (record.flags & BLOCKS))
    return S.pending_transfer_has_different_blocking_flags;
  if (given.amount > record.amount) return S.exceeds_pending_transfer_amount;
  if (has(given, Flag.void) && given.amount !== record.amount) {
    return S.pending_transfer_has_different_amount;
  }
  if (state === 'posted') return S.pending_transfer_already_posted;
  if (state === 'voided') return S.pending_transfer_already_voided;
  if (state === 'expired') return S.pending_transfer_expired;
  return null;
}

function statusOfState(
  state: ModelState,
  given: TransferFields,
  { deadline }: ModelPending,
  at: bigint,
): number | null {
  if (has(given, Flag.imported) && state.regresses(given.timestamp)) {
    return S.imported_event_timestamp_must_not_regress;
  }
  // The expiry may be booked late, so check the deadline too.
  if (deadline !== null && deadline <= at) return S.pending_transfer_expired;
  if (has(given, Flag.void)) return null;
  const isClosed = (id: bigint) => has(state.accounts.get(id)!, AccountBit.closed);
  if (isClosed(given.debit)) return S.debit_account_already_closed;
  if (isClosed(given.credit)) return S.credit_account_already_closed;
  return null;
}
