import { CrossingKind } from '../layout.ts';
import { InternalStatus, TransferStatus as S } from '../status.ts';
import { inherited } from './oracle-exists.ts';
import { AccountBit, Flag, has, U128_MAX } from './oracle-flags.ts';
import type { OracleLedger, Pending } from './oracle-ledger.ts';
import { balancesOf, type OracleResult, plain } from './oracle-types.ts';
import type { TransferFields } from './records.ts';

/** Evaluates a post or a void of a new id at `at`, to be stored with `timestamp`. */
export function resolvePending(
  ledger: OracleLedger,
  event: TransferFields,
  at: bigint,
  timestamp: bigint,
  balances: boolean,
  isLinked: boolean,
): number | OracleResult {
  const early = statusOfFields(event);
  if (early !== null) return early;
  if (ledger.isOpen(event.pendingId)) return InternalStatus.in_flight;
  const stored = ledger.transfers.get(event.pendingId);
  if (stored === undefined) return S.pending_transfer_not_found;
  const pending = ledger.pendings.get(event.pendingId);
  if (pending === undefined) return S.pending_transfer_not_pending;
  if (pending.crossed !== null) {
    if (isLinked) return InternalStatus.not_across_units;
    if (pending.crossed.side === 'far' && event.debit === 0n) return InternalStatus.wrong_unit;
  }
  const isHere = pending.crossed?.side !== 'far';
  if (isHere && ledger.isUntold(event.pendingId)) return InternalStatus.in_flight;
  const asked = inherited(event, pending.record);
  const record = { ...asked, timestamp };
  const status = statusAgainst(asked, pending) ?? statusOfState(ledger, record, pending, at);
  if (status !== null) return status;
  book(ledger, record, pending, event.amount, at, false);
  if (pending.crossed === null) return S.created;
  const { otherUnit } = pending.crossed;
  const sequence = ledger.openCrossing(otherUnit, CrossingKind.resolution, record, balances);
  const opened = plain(InternalStatus.crossing_opened, timestamp, otherUnit, sequence);
  const debit = balances ? balancesOf(ledger.accounts.get(record.debit)!) : null;
  return { ...opened, debit };
}

/**
 * Tries a post or void of a chain over units, of which this unit has a side. The record has its
 * timestamp. `earlier` is the member of the chain that it names as pending, if this unit knows of one.
 * Returns null if it is booked.
 */
export function tryResolve(
  ledger: OracleLedger,
  event: TransferFields,
  at: bigint,
  earlier: TransferFields | undefined,
): number | null {
  const { pendingId } = event;
  if (ledger.isOpen(pendingId) || ledger.isUntold(pendingId)) return InternalStatus.in_flight;
  if (!ledger.transfers.has(pendingId)) return statusAgainstOthers(event, earlier);
  const pending = ledger.pendings.get(pendingId);
  if (pending === undefined) return S.pending_transfer_not_pending;
  const asked = inherited(event, pending.record);
  const status = statusAgainst(asked, pending) ?? statusOfState(ledger, asked, pending, at);
  if (status === null) book(ledger, asked, pending, event.amount, at, true);
  return status;
}

/** A member that has no account here can't have both of those that a post or void here names. */
function statusAgainstOthers(event: TransferFields, member: TransferFields | undefined): number {
  if (member === undefined) return S.pending_transfer_not_found;
  if (!has(member, Flag.pending)) return S.pending_transfer_not_pending;
  return event.debit === member.debit
    ? S.pending_transfer_has_different_credit_account_id
    : S.pending_transfer_has_different_debit_account_id;
}

/** Books a post or void once its chain over units is decided. */
export function settleResolution(ledger: OracleLedger, event: TransferFields, at: bigint): void {
  const pending = ledger.pendings.get(event.pendingId)!;
  book(ledger, inherited(event, pending.record), pending, event.amount, at, true);
}

function debitHere({ record, crossed }: Pending): bigint {
  if (crossed?.side !== 'far') return record.debit;
  return crossed.clearing;
}

/** Returns the account of this unit that stands on the credit side of a pending transfer. */
export function creditHere({ record, crossed }: Pending): bigint {
  if (crossed?.side !== 'home') return record.credit;
  return crossed.clearing;
}

export function statusOfFields(event: TransferFields): number | null {
  const others = Flag.pending | Flag.balancingDebit | Flag.balancingCredit;
  const closing = Flag.closingDebit | Flag.closingCredit;
  if (has(event, others | closing)) return S.flags_are_mutually_exclusive;
  if (has(event, Flag.post) && has(event, Flag.void)) return S.flags_are_mutually_exclusive;
  if (event.pendingId === 0n) return S.pending_id_must_not_be_zero;
  if (event.pendingId === U128_MAX) return S.pending_id_must_not_be_int_max;
  if (event.pendingId === event.id) return S.pending_id_must_be_different;
  if (event.timeout !== 0) return S.timeout_reserved_for_pending_transfer;
  return null;
}

function statusAgainst(asked: TransferFields, pending: Pending): number | null {
  const { record, state } = pending;
  if (asked.debit !== record.debit) return S.pending_transfer_has_different_debit_account_id;
  if (asked.credit !== record.credit) return S.pending_transfer_has_different_credit_account_id;
  if (asked.ledger !== record.ledger) return S.pending_transfer_has_different_ledger;
  if (asked.code !== record.code) return S.pending_transfer_has_different_code;
  if (asked.amount > record.amount) return S.exceeds_pending_transfer_amount;
  if (has(asked, Flag.void) && asked.amount !== record.amount) {
    return S.pending_transfer_has_different_amount;
  }
  if (state === 'posted') return S.pending_transfer_already_posted;
  if (state === 'voided') return S.pending_transfer_already_voided;
  if (state === 'expired') return S.pending_transfer_expired;
  return null;
}

function statusOfState(
  ledger: OracleLedger,
  asked: TransferFields,
  pending: Pending,
  at: bigint,
): number | null {
  const { record, deadline } = pending;
  if (has(asked, Flag.imported) && ledger.regresses(asked.timestamp)) {
    return S.imported_event_timestamp_must_not_regress;
  }
  // The expiry entry may be late, so the deadline itself counts too.
  const isImported = has(asked, Flag.imported);
  const latest = isImported || at > asked.timestamp ? at : asked.timestamp;
  if (deadline !== null && deadline <= latest) return S.pending_transfer_expired;
  if (has(asked, Flag.void)) return null;
  const isClosed = (id: bigint) => has(ledger.accounts.get(id)!, AccountBit.closed);
  if (isClosed(debitHere(pending))) return S.debit_account_already_closed;
  // All that is known of an account elsewhere is what the pending transfer itself has done.
  const closesCredit = has(record, Flag.closingCredit);
  if (closesCredit || isClosed(creditHere(pending))) return S.credit_account_already_closed;
  return null;
}

/** Takes the whole reservation off, and posts what is asked. */
function book(
  ledger: OracleLedger,
  record: TransferFields,
  pending: Pending,
  requested: bigint,
  at: bigint,
  isChained: boolean,
): void {
  const { amount } = record;
  const debit = debitHere(pending);
  const credit = creditHere(pending);
  const isPost = has(record, Flag.post);
  ledger.move(debit, credit, { pending: -pending.record.amount, posted: isPost ? amount : 0n });
  if (!isPost) reopen(ledger, pending);
  const state = isPost ? 'posted' : 'voided';
  ledger.resolve(pending, state);
  const kind = pending.crossed?.side ?? 'transfer';
  if (kind !== 'far') ledger.addTransfer(record);
  ledger.addEvent({
    kind,
    isChained,
    timestamp: has(record, Flag.imported) ? record.timestamp : at,
    record,
    debit,
    credit,
    // Only the home unit knows what was asked for.
    requested: kind === 'far' ? amount : requested,
    pending: { id: pending.record.id, state },
  });
}

/**
 * Opens again what a closing transfer had closed in this unit, once it is voided or has expired.
 */
export function reopen(ledger: OracleLedger, { record, crossed }: Pending): void {
  if (has(record, Flag.closingDebit) && crossed?.side !== 'far') {
    ledger.setClosed(record.debit, false);
  }
  if (has(record, Flag.closingCredit) && crossed?.side !== 'home') {
    ledger.setClosed(record.credit, false);
  }
}
