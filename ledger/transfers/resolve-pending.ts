// Posts and voids: the second phase of the two-phase commit that a client begins with a pending
// transfer. A post commits up to the reserved amount, and a void aborts. Both release the whole
// reservation.

import { BLOCKING } from '../block.ts';
import {
  BALANCING,
  CLOSING,
  codeOf,
  flagsOf,
  hasAll,
  hasAny,
  hasFlag,
  isPending,
  isPost,
  isVoid,
  ledgerOf,
  RESOLVING,
  setCode,
  timeoutOf,
} from '../fields.ts';
import type { AccountHandle } from '../handle.ts';
import { IdStatus } from '../ids/id-status.ts';
import { invariant } from '../invariant.ts';
import {
  CrossingKind,
  OpenFlag,
  PendingState,
  RowKind,
  RuleVersion,
  TransferFlag,
  TransferWord,
} from '../layout.ts';
import { clearingOf, isImported, otherUnitOf, rowKindOf, rowKindOn } from '../row-kind.ts';
import { HotWord } from '../state/account-store.ts';
import { recordRemainder } from '../state/events.ts';
import type { LedgerState } from '../state/state.ts';
import { CREATED, InternalStatus, TransferStatus } from '../status.ts';
import { copy, equal, greater, isMax, isZero } from '../u128.ts';
import { copyRecord, copyU64, isZeroU64 } from '../words.ts';
import { closedStatus, OK } from './amount-rules.ts';
import { importedRegressStatus } from './import-rules.ts';
import { creditAccountOf, debitAccountOf, notifyFarUnit, releasePending } from './pending-sides.ts';
import {
  addToBalance,
  bookTransfer,
  bookWithoutId,
  recordRequested,
  recordResolved,
  rowTime,
} from './posting.ts';
import { mustWait } from './undecided.ts';

const W = TransferWord;
const S = TransferStatus;
const F = TransferFlag;
/** The flags that a post or void must not have. */
const EXCLUDED = F.pending | BALANCING | CLOSING | F.overdrawing;
/**
 * The flags that a transfer which ends an account freeze must not have: a freeze is only voided,
 * never posted, and never lifted by an import.
 */
const NOT_OF_LIFTS = F.postPendingTransfer | F.imported;

/**
 * Applies a post or void whose id is new, and returns its status. OK means that nothing is booked
 * yet: it passed this unit's rules, but the credit account is in another unit (shard), which may
 * still refuse it. The caller must then start a two-phase commit, and finds the pending transfer in
 * `state.ids.foundWords`.
 */
export function resolvePending(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  flags: number,
  event: number,
): number {
  invariant(hasAny(flags, RESOLVING), 'a new transfer is applied as a post or void');
  const { ids } = state;
  const hash = ids.hash;
  const fields = statusOfResolutionFields(words, at, flags);
  if (fields !== OK) return fields;
  const idStatus = ids.locatePending(words, at + W.pendingId, event);
  // A cross-unit transfer with that id is in flight, so the pending transfer may yet come to exist.
  if (idStatus === IdStatus.open) return InternalStatus.in_flight;
  if (idStatus === IdStatus.archived) return S.pending_transfer_archived;
  if (idStatus !== IdStatus.row) return S.pending_transfer_not_found;
  const pending = ids.foundWords;
  const p = ids.foundAt;
  if (isPending(pending, p)) {
    const waits = statusAcrossUnits(state, words, at, flags, pending, p);
    if (waits !== OK) return waits;
  }
  state.prepares =
    state.isSerializable && rowKindOf(pending, p) === RowKind.debitSide && !state.isImport;
  const status = statusOfResolution(state, words, at, flags, pending, p);
  if (status !== OK || state.prepares) return status;
  const { outcome } = state;
  if (hasAny(flags, F.imported)) outcome.takeTimestamp(words, at + W.timestamp);
  bookResolution(state, words, at, hash, pending, p, 0);
  outcome.debit = debitAccountOf(state, pending, p);
  if (rowKindOf(pending, p) === RowKind.debitSide) {
    const openFlags = state.wantsBalances ? OpenFlag.balances : 0;
    const farUnit = otherUnitOf(pending, p);
    notifyFarUnit(state, farUnit, CrossingKind.resolution, openFlags, state.draft, 0, pending, p);
    return InternalStatus.crossing_opened;
  }
  outcome.credit = creditAccountOf(state, pending, p);
  return CREATED;
}

/**
 * Checks a post or void for the case that its pending transfer, at `p`, spans two units (shards).
 * Returns an internal status if it came to the wrong unit, must wait for another post, void or
 * expiry of that transfer, or can't span units here. Otherwise OK.
 */
function statusAcrossUnits(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  flags: number,
  pending: Uint32Array,
  p: number,
): number {
  const kind = rowKindOf(pending, p);
  const isTooNew = hasAny(flags, F.imported) && state.ruleVersion < RuleVersion.common;
  if (kind !== RowKind.both && (state.chain.open || isTooNew))
    return InternalStatus.not_across_units;
  // Only the debit account's unit posts or voids a cross-unit transfer. If the request names a
  // debit account and still came here, it named the wrong one, which the later rules report.
  if (kind === RowKind.creditSide) {
    return isZero(words, at + W.debitAccountId) ? InternalStatus.wrong_unit : OK;
  }
  return state.resolving.has(pending, p + W.id) ? InternalStatus.in_flight : OK;
}

/** Checks the rules that depend only on the fields of a post or void. Returns a refusal or OK. */
export function statusOfResolutionFields(words: Uint32Array, at: number, flags: number): number {
  const pendingId = at + W.pendingId;
  const excluded = hasAny(flags, BLOCKING) ? EXCLUDED | NOT_OF_LIFTS : EXCLUDED;
  if (hasAll(flags, RESOLVING) || hasAny(flags, excluded)) return S.flags_are_mutually_exclusive;
  if (isZero(words, pendingId)) return S.pending_id_must_not_be_zero;
  if (isMax(words, pendingId)) return S.pending_id_must_not_be_int_max;
  if (equal(words, pendingId, words, at + W.id)) return S.pending_id_must_be_different;
  return timeoutOf(words, at) === 0 ? OK : S.timeout_reserved_for_pending_transfer;
}

/**
 * Checks a post or void against the pending transfer at `p` and its accounts. Returns a refusal,
 * OK, or `undecided` if it must wait for an in-flight transfer. `state.outcome` must have the
 * post's or void's timestamp.
 */
export function statusOfResolution(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  flags: number,
  pending: Uint32Array,
  p: number,
): number {
  const status = statusOfPending(state, words, at, pending, p);
  if (status !== OK) return status;
  const late = statusOfTime(state, words, at, flags, pending, p);
  if (late !== OK) return late;
  const debit = debitAccountOf(state, pending, p);
  const credit = creditAccountOf(state, pending, p);
  if (mustWait(state, flags, debit, credit, state.amount, 0)) return InternalStatus.undecided;
  return isVoid(words, at) ? OK : closedOf(state, debit, credit, pending, p);
}

/**
 * Sets `state.amount` to the amount that is posted or voided. A void of 0 and a post of 2^128 - 1
 * mean the whole pending amount.
 */
function takeAmount(
  { amount }: LedgerState,
  words: Uint32Array,
  at: number,
  pending: Uint32Array,
  p: number,
): void {
  const amountAt = at + W.amount;
  const isWhole = isVoid(words, at) ? isZero(words, amountAt) : isMax(words, amountAt);
  copy(isWhole ? pending : words, (isWhole ? p : at) + W.amount, amount, 0);
}

function statusOfPending(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  pending: Uint32Array,
  p: number,
): number {
  if (!isPending(pending, p)) return S.pending_transfer_not_pending;
  if (differs(words, at + W.debitAccountId, pending, p + W.debitAccountId)) {
    return S.pending_transfer_has_different_debit_account_id;
  }
  if (differs(words, at + W.creditAccountId, pending, p + W.creditAccountId)) {
    return S.pending_transfer_has_different_credit_account_id;
  }
  const ledger = ledgerOf(words, at);
  if (ledger !== 0 && ledger !== ledgerOf(pending, p)) {
    return S.pending_transfer_has_different_ledger;
  }
  const code = codeOf(words, at);
  if (code !== 0 && code !== codeOf(pending, p)) return S.pending_transfer_has_different_code;
  if (hasAny(flagsOf(words, at) ^ flagsOf(pending, p), BLOCKING)) {
    return S.pending_transfer_has_different_blocking_flags;
  }
  const { amount } = state;
  takeAmount(state, words, at, pending, p);
  if (greater(amount, 0, pending, p + W.amount)) return S.exceeds_pending_transfer_amount;
  if (isVoid(words, at) && !equal(amount, 0, pending, p + W.amount)) {
    return S.pending_transfer_has_different_amount;
  }
  switch (state.ids.stateOf(pending, p)) {
    case PendingState.posted:
      return S.pending_transfer_already_posted;
    case PendingState.voided:
      return S.pending_transfer_already_voided;
    case PendingState.expired:
      return S.pending_transfer_expired;
    default:
      return OK;
  }
}

/** Whether a post or void names an account, at `at`, other than the pending transfer's at `p`. */
function differs(words: Uint32Array, at: number, pending: Uint32Array, p: number): boolean {
  return !isZero(words, at) && !equal(words, at, pending, p);
}

/**
 * Checks that an imported post or void is newer than all of the unit's transfers, and that the
 * pending transfer's deadline has not passed, even if its expiry is not applied yet.
 */
function statusOfTime(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  flags: number,
  pending: Uint32Array,
  p: number,
): number {
  if (hasAny(flags, F.imported)) {
    const regress = importedRegressStatus(state, words, at + W.timestamp);
    if (regress !== OK) return regress;
  }
  const timeout = timeoutOf(pending, p);
  // A cross-unit pending transfer expires only in its debit unit.
  if (timeout === 0 || rowKindOf(pending, p) === RowKind.creditSide) return OK;
  const { deadline, time, outcome } = state;
  const timestamp = p + W.timestamp;
  deadline.set(pending[timestamp]!, pending[timestamp + 1]!, timeout);
  // The current time counts even for an import, so that the result does not depend on how late the
  // expiry is applied.
  const isLate =
    deadline.isPast(time.lo, time.hi) || deadline.isPast(outcome.timestampLo, outcome.timestampHi);
  return isLate ? S.pending_transfer_expired : OK;
}

/**
 * Refuses a post if either account is closed. Of a credit account in another unit, this unit knows
 * only whether the pending transfer closed it.
 */
function closedOf(
  { accounts }: LedgerState,
  debit: AccountHandle,
  credit: AccountHandle,
  pending: Uint32Array,
  p: number,
): number {
  const closed = closedStatus(
    accounts.pageOf(debit),
    accounts.offsetOf(debit),
    accounts.pageOf(credit),
    accounts.offsetOf(credit),
  );
  if (closed !== OK) return closed;
  return hasFlag(pending, p, F.closingCredit) ? S.credit_account_already_closed : OK;
}

/**
 * Books a post or void of the pending transfer at `p` in this unit: releases the whole pending
 * amount, and adds what is posted. `state.outcome` must have its timestamp, and `state.deadline`
 * the pending transfer's deadline. `kindFlags` are RowKindFlag bits.
 */
export function bookResolution(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  hash: number,
  pending: Uint32Array,
  p: number,
  kindFlags: number,
): void {
  const { amount, ids, draft } = state;
  const posts = isPost(words, at);
  invariant(isPending(pending, p), 'a post or void resolves a transfer that was not pending');
  invariant(posts !== isVoid(words, at), 'a resolution is both a post and a void, or neither');
  takeAmount(state, words, at, pending, p);
  invariant(!greater(amount, 0, pending, p + W.amount), 'more is posted than was pending');
  const isOther = !equal(amount, 0, words, at + W.amount);
  inherit(state, words, at, pending, p);
  const debit = debitAccountOf(state, pending, p);
  const credit = creditAccountOf(state, pending, p);
  state.chain.save(state, debit);
  state.chain.save(state, credit);
  releasePending(state, debit, credit, pending, p, !posts);
  if (posts) {
    addToBalance(state, debit, HotWord.debitsPosted, amount, 0);
    addToBalance(state, credit, HotWord.creditsPosted, amount, 0);
  }
  const kind = rowKindOf(pending, p);
  const kindWord = rowKindOn(kind, clearingOf(pending, p)) | kindFlags;
  const other = otherUnitOf(pending, p);
  // The credit side of a cross-unit post or void is not indexed by id, and only the debit unit
  // records the requested amount.
  if (kind === RowKind.creditSide) bookWithoutId(state, draft, 0, debit, credit, kindWord, other);
  else {
    const time = rowTime(state, isImported(draft));
    bookTransfer(state, draft, 0, hash, debit, credit, kindWord, other, time);
    if (isOther) recordRequested(state, words, at + W.amount);
  }
  ids.resolved.add(ids.rows.end - 1);
  recordResolved(state, pending, p, posts ? PendingState.posted : PendingState.voided);
  if (posts) recordRemainder(state, pending, p);
}

/**
 * Builds in `state.draft` the record to store for a post or void: the amount from `state.amount`,
 * and omitted fields from the pending transfer.
 */
function inherit(
  { draft, amount }: LedgerState,
  words: Uint32Array,
  at: number,
  pending: Uint32Array,
  p: number,
): void {
  copyRecord(words, at, draft, 0);
  copy(amount, 0, draft, W.amount);
  copy(pending, p + W.debitAccountId, draft, W.debitAccountId);
  copy(pending, p + W.creditAccountId, draft, W.creditAccountId);
  if (isZero(draft, W.userData128)) copy(pending, p + W.userData128, draft, W.userData128);
  if (isZeroU64(draft, W.userData64)) copyU64(pending, p + W.userData64, draft, W.userData64);
  draft[W.userData32] ||= pending[p + W.userData32]!;
  draft[W.ledger] = ledgerOf(pending, p);
  setCode(draft, 0, codeOf(pending, p));
}
