import { prepareCrossing } from '../crossings/prepare.ts';
import { openResolution } from '../crossings/resolve-in-chain.ts';
import { flagsOf, hasAny, RESOLVING } from '../fields.ts';
import { type AccountHandle, NO_ACCOUNT } from '../handle.ts';
import { IdStatus } from '../ids/id-status.ts';
import { invariant } from '../invariant.ts';
import { RowKind, TransferFlag, TransferWord } from '../layout.ts';
import { provisionalStatus } from '../provisional-refusal.ts';
import { resolvesPending, rowKindOf } from '../row-kind.ts';
import { creditHome, debitHome, mayBeInAnyUnit } from '../spread.ts';
import type { LedgerState } from '../state/state.ts';
import { InternalStatus, isRefusal, TransferStatus } from '../status.ts';
import { OK } from '../transfers/amount-rules.ts';
import {
  existingHeadStatus,
  existingResolutionStatus,
  existingTransferStatus,
  statusWithoutRow,
} from '../transfers/exists-rules.ts';
import { isReservedId, statusOfFields, statusOfHead } from '../transfers/field-rules.ts';
import { bookHere } from '../transfers/local-transfer.ts';
import { resolvePending } from '../transfers/resolve-pending.ts';
import { statusOfMissing } from '../transfers/undecided.ts';
import { isZero } from '../u128.ts';

const W = TransferWord;
const F = TransferFlag;

/**
 * The general path for one new transfer, post or void: checks the rules in order, books it or
 * prepares it for another unit, and returns its status. Idempotent: a repeated id gets `exists`, or
 * names the field that differs.
 *
 * `event` is its index in the log entry, `debit` and `credit` are its local accounts or NO_ACCOUNT,
 * and `hash` is that of its id. After a transient refusal, such as insufficient funds, the caller
 * must record the id as failed.
 */
export function createTransfer(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  event: number,
  debit: AccountHandle,
  credit: AccountHandle,
  hash: number,
): number {
  const { accounts } = state;
  invariant(!state.chain.broken, 'a transfer is applied in a chain that has failed');
  invariant(debit < accounts.count && credit < accounts.count, 'a prefetched account is gone');
  const flags = flagsOf(words, at);
  // A debit account that was found here proves that this is the right unit, unless any unit may
  // have it (a clearing or sharded account), or the transfer must start in its credit account's
  // unit.
  const mayBeOthers =
    debit === NO_ACCOUNT ||
    mayBeInAnyUnit(words, at + W.debitAccountId) ||
    hasAny(flags, F.balancingCredit);
  if (mayBeOthers && !ownsStart(state, words, at, flags)) return InternalStatus.wrong_unit;
  if (state.deferred.sharesId(words, at)) return InternalStatus.in_flight;
  const early = statusOfHead(state, words, at, flags);
  if (early !== OK) return early;
  const idStatus = state.ids.locate(hash, words, at + W.id, event, state.ruleVersion);
  if (idStatus !== IdStatus.none) return statusOfExisting(state, idStatus, words, at, flags, event);
  if (hasAny(flags, RESOLVING)) {
    const status = resolvePending(state, words, at, flags, event);
    if (status === OK) return openResolution(state, words, at, event);
    const isMissing = status === TransferStatus.pending_transfer_not_found;
    return isMissing && mayBeElsewhere(state, words, at)
      ? provisionalStatus(state.unit, status)
      : status;
  }
  const fields = statusOfFields(words, at, flags);
  if (fields !== OK) {
    // A duplicate id takes precedence over invalid fields, and the debit account's unit may know
    // the id. So the refusal is not final until that unit has checked.
    const isAway = !state.chain.open && state.debitUnitOf(words, at) !== state.unit;
    const mustConfirm = isAway && state.isSerializable && !state.isImport;
    return mustConfirm ? provisionalStatus(state.unit, fields) : fields;
  }
  if (debit === NO_ACCOUNT || credit === NO_ACCOUNT) {
    return withoutAccount(state, words, at, flags, debit, credit);
  }
  return bookHere(state, words, at, debit, credit);
}

/**
 * Whether the transfer was routed to the right unit (shard). That is normally the debit account's,
 * with these exceptions:
 * - a single transfer that is capped at the credit account's balance starts in that account's unit;
 * - a single post or void that omits its debit account may start in any unit;
 * - so may a linked transfer with an invalid debit account id, which is then refused.
 */
function ownsStart(state: LedgerState, words: Uint32Array, at: number, flags: number): boolean {
  const debit = debitHome(words, at);
  if (state.chain.open) return isReservedId(words, debit) || state.owns(words, debit);
  if (hasAny(flags, RESOLVING)) return isZero(words, debit) || state.owns(words, debit);
  const isCredit = hasAny(flags, F.balancingCredit);
  return state.owns(words, isCredit ? creditHome(words, at) : debit);
}

/**
 * Whether the pending transfer of this post or void, which was not found here, may be in another
 * unit. It may have been created there since the request was routed.
 */
function mayBeElsewhere(state: LedgerState, words: Uint32Array, at: number): boolean {
  if (state.chain.open || !state.isSerializable || state.isImport) return false;
  const namesHome = !isZero(words, at + W.debitAccountId);
  return !namesHome && state.slots!.some((owner) => owner !== state.unit);
}

/**
 * Handles a transfer with an account that was not found in this unit: refuses it if the account
 * should be here, and otherwise prepares a cross-unit transfer.
 */
function withoutAccount(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  flags: number,
  debit: AccountHandle,
  credit: AccountHandle,
): number {
  invariant(
    debit === NO_ACCOUNT || credit === NO_ACCOUNT,
    'a local transfer is treated as a crossing',
  );
  const { unit } = state;
  const debitOwner = state.debitUnitOf(words, at);
  const creditOwner = state.creditUnitOf(words, at);
  if (debit === NO_ACCOUNT && debitOwner === unit) return statusOfMissing(state, words, at, true);
  const isMissing = credit === NO_ACCOUNT && creditOwner === unit;
  if (isMissing && (debitOwner === unit || !state.isSerializable)) {
    return statusOfMissing(state, words, at, false);
  }
  if (state.chain.open) return InternalStatus.not_across_units;
  let status: number;
  if (isMissing) status = statusOfMissing(state, words, at, false);
  else if (!hasAny(flags, F.balancingCredit)) {
    status = prepareCrossing(state, words, at, debit, creditOwner);
  }
  // The sender routed the transfer by a different map of hash slots to units.
  else if (credit === NO_ACCOUNT) status = InternalStatus.wrong_unit;
  else status = prepareCrossing(state, words, at, credit, debitOwner);
  // The refusal is not final, because the other unit may have one of higher precedence.
  const mustConfirm = isRefusal(status) && state.isSerializable && !state.isImport;
  return mustConfirm ? provisionalStatus(unit, status) : status;
}

/**
 * Returns the status of a transfer whose id is already in use. This precedes the validation of its
 * fields, so that a retry gets its first outcome.
 */
function statusOfExisting(
  state: LedgerState,
  idStatus: IdStatus,
  words: Uint32Array,
  at: number,
  flags: number,
  event: number,
): number {
  if (idStatus === IdStatus.open) return InternalStatus.in_flight;
  if (idStatus !== IdStatus.row) return statusWithoutRow(idStatus);
  const { ids, outcome, accounts } = state;
  const stored = ids.foundWords;
  const storedAt = ids.foundAt;
  if (isUndelivered(state, stored, storedAt)) return InternalStatus.in_flight;
  const status = hasAny(flags, RESOLVING)
    ? statusOfRepeatedResolution(state, words, at, stored, storedAt, event)
    : existingTransferStatus(words, at, stored, storedAt);
  if (status === TransferStatus.exists) {
    outcome.takeTimestamp(stored, storedAt + W.timestamp);
    outcome.debit = accounts.find(stored, storedAt + W.debitAccountId);
    outcome.credit = accounts.find(stored, storedAt + W.creditAccountId);
  }
  return status;
}

/**
 * Whether the stored transfer at `at` is a cross-unit post or void that is booked here, but that
 * the credit account's unit may not have applied yet.
 */
function isUndelivered({ resolving }: LedgerState, stored: Uint32Array, at: number): boolean {
  if (rowKindOf(stored, at) !== RowKind.debitSide || !resolvesPending(stored, at)) return false;
  return resolving.has(stored, at + W.pendingId);
}

function statusOfRepeatedResolution(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  stored: Uint32Array,
  storedAt: number,
  event: number,
): number {
  const head = existingHeadStatus(words, at, stored, storedAt);
  if (head !== TransferStatus.exists) return head;
  const { ids } = state;
  const pending = ids.locateResolved(words, at + W.pendingId, event, stored, storedAt);
  if (pending === IdStatus.archived) return TransferStatus.exists_archived;
  invariant(pending === IdStatus.row, 'a booked post or void has lost its pending transfer');
  return existingResolutionStatus(words, at, stored, storedAt, ids.foundWords, ids.foundAt);
}
