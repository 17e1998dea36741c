// One unit's handling of one transfer (member) of an atomic linked chain that spans units. The unit
// may own both of its accounts, one or none. Records have the timestamp that the chain's first unit
// gave them.

import { isBlocking } from '../block.ts';
import { openFlagsOf } from '../crossing-kind.ts';
import { hasAny, isPending, ledgerOf } from '../fields.ts';
import { type AccountHandle, NO_ACCOUNT, type OpenSlot } from '../handle.ts';
import { IdStatus } from '../ids/id-status.ts';
import { invariant } from '../invariant.ts';
import { OpenFlag, OpenRowWord, RowKind, RowKindFlag, TransferWord } from '../layout.ts';
import { isBalancing, resolves, rowKindOn } from '../row-kind.ts';
import type { LedgerState } from '../state/state.ts';
import { CREATED, InternalStatus, TransferStatus } from '../status.ts';
import { statusOfAccounts } from '../transfers/account-rules.ts';
import { markFailedIfTransient, OK } from '../transfers/amount-rules.ts';
import { setBlock } from '../transfers/block-rules.ts';
import { chooseClearing, clearingAt, needChosen } from '../transfers/clearing.ts';
import { accountOfSide } from '../transfers/earmark.ts';
import {
  existingHeadStatus,
  existingResolutionStatus,
  existingTransferStatus,
  statusWithoutRow,
} from '../transfers/exists-rules.ts';
import {
  applyToAccounts,
  bookTransfer,
  recordPendingSide,
  recordRequested,
} from '../transfers/posting.ts';
import { statusOfMissing } from '../transfers/undecided.ts';
import { equal } from '../u128.ts';
import { settleResolution } from './resolve-in-chain.ts';

const W = TransferWord;

/**
 * A linked chain visits its units (shards) in turn. This is what one unit knows about a transfer's
 * other account, which is in another unit:
 * - 'untested': that unit has not checked the account yet;
 * - 'tested': the account is in the transfer's ledger;
 * - 'other ledger': it is not, and that unit has replaced the record's ledger by the account's.
 */
export type OtherSide = 'untested' | 'tested' | 'other ledger';

/** Whether this unit books the debit or the credit of the transfer at `at`. */
export function touchesUnit(state: LedgerState, record: Uint32Array, at: number): boolean {
  return (
    state.debitUnitOf(record, at) === state.unit || state.creditUnitOf(record, at) === state.unit
  );
}

/**
 * The duplicate check for a transfer of a linked chain that spans units: returns its status if this
 * unit already knows its id, or else OK. Applies even if its accounts are in other units. `event`
 * is its index in the log entry.
 */
export function statusOfId(
  state: LedgerState,
  record: Uint32Array,
  at: number,
  event: number,
): number {
  const { ids, outcome } = state;
  const id = at + W.id;
  const idStatus = ids.locate(ids.hashOf(record, id), record, id, event, state.ruleVersion);
  switch (idStatus) {
    case IdStatus.none:
      return OK;
    case IdStatus.open:
      return InternalStatus.in_flight;
    case IdStatus.row: {
      const { foundWords: stored, foundAt: s } = ids;
      const status = statusOfExisting(state, record, at, stored, s, event);
      if (status === TransferStatus.exists) outcome.takeTimestamp(stored, s + W.timestamp);
      return status;
    }
    default:
      return statusWithoutRow(idStatus);
  }
}

/**
 * Compares a retried linked transfer with the stored one at `s` that has its id, and returns
 * `exists` or the first difference. Fields that a post or void omits are taken from its pending
 * transfer, if that is in this unit.
 */
function statusOfExisting(
  state: LedgerState,
  record: Uint32Array,
  at: number,
  stored: Uint32Array,
  s: number,
  event: number,
): number {
  const { ids } = state;
  let pending: IdStatus = IdStatus.none;
  if (resolves(record, at)) {
    // If the match has no account here, it is only a placeholder for an earlier transfer of this
    // chain, and has resolved nothing in this unit.
    pending = touchesUnit(state, stored, s)
      ? ids.locateResolved(record, at + W.pendingId, event, stored, s)
      : ids.locatePending(record, at + W.pendingId, event);
  }
  if (pending !== IdStatus.row && pending !== IdStatus.archived) {
    return existingTransferStatus(record, at, stored, s);
  }
  const head = existingHeadStatus(record, at, stored, s);
  if (head !== TransferStatus.exists) return head;
  if (pending === IdStatus.archived) return TransferStatus.exists_archived;
  return existingResolutionStatus(record, at, stored, s, ids.foundWords, ids.foundAt);
}

/**
 * Chooses the clearing account for the remote side of a linked transfer, creates it if needed, and
 * returns its number. Returns 0 if both sides are in one unit. The caller must have opened the undo
 * log.
 */
export function chooseMemberClearing(state: LedgerState, record: Uint32Array, at: number): number {
  const debitUnit = state.debitUnitOf(record, at);
  const creditUnit = state.creditUnitOf(record, at);
  if (debitUnit === creditUnit) return 0;
  const [side, otherUnit] =
    debitUnit === state.unit ? (['credit', creditUnit] as const) : (['debit', debitUnit] as const);
  const ledger = ledgerOf(record, at);
  const chosen = chooseClearing(state, ledger, otherUnit, side, record, at + W.amount);
  return clearingAt(state, needChosen(state, chosen, ledger, otherUnit));
}

/**
 * Checks one transfer of a linked chain that spans units against this unit's accounts, books it
 * tentatively, and returns its status. The caller must have opened the undo log. `clearing` is the
 * number of the clearing account for a remote side. If the amount is capped at a balance,
 * `state.wanted` must hold the requested amount.
 */
export function tryMember(
  state: LedgerState,
  record: Uint32Array,
  at: number,
  clearing: number,
  other: OtherSide,
): number {
  invariant(state.chain.open, 'a chain member is tried outside an undoable chain');
  const debit = accountOfSide(state, record, at, true, clearing);
  if (debit === NO_ACCOUNT) return statusOfMissing(state, record, at, true);
  const credit = accountOfSide(state, record, at, false, clearing);
  if (credit === NO_ACCOUNT) return statusOfMissing(state, record, at, false);
  const ledgers = statusOfLedgers(state, record, at, debit, credit, other);
  if (ledgers !== OK) return ledgers;
  const lo = record[at + W.timestamp]!;
  const hi = record[at + W.timestamp + 1]!;
  const status = statusOfAccounts(state, record, at, lo, hi, debit, credit);
  if (status !== OK) return status;
  state.chain.save(state, debit);
  state.chain.save(state, credit);
  book(state, record, at, debit, credit, clearing, state.wanted, 0);
  return CREATED;
}

/**
 * Checks that a linked transfer and both its accounts have the same ledger, and returns a refusal
 * or OK. This unit can't see the ledger of an account in another unit, and is passed a clearing
 * account in its place. `other` says whether that unit has checked the real account, and what it
 * found.
 */
function statusOfLedgers(
  { accounts }: LedgerState,
  record: Uint32Array,
  at: number,
  debit: AccountHandle,
  credit: AccountHandle,
  other: OtherSide,
): number {
  const ledger = ledgerOf(record, at);
  const ofDebit = accounts.ledgerOf(debit);
  const ofCredit = accounts.ledgerOf(credit);
  if (ofDebit === ledger && ofCredit === ledger && other !== 'other ledger') return OK;
  return ofDebit === ofCredit || other === 'untested'
    ? TransferStatus.transfer_must_have_the_same_ledger_as_accounts
    : TransferStatus.accounts_must_have_the_same_ledger;
}

/**
 * Commits or aborts the prepared transfer at `slot`, whose linked chain spans units. Books this
 * unit's sides if `decided` is CREATED. After a transient refusal, such as insufficient funds,
 * records its id as failed.
 */
export function settleMember(
  state: LedgerState,
  slot: OpenSlot,
  decided: number,
  event: number,
): void {
  const words = state.channels.pool.pageOf(slot);
  const row = state.channels.pool.offsetOf(slot);
  const record = row + OpenRowWord.record;
  const flags = openFlagsOf(words, row);
  invariant(
    decided !== CREATED || !hasAny(flags, OpenFlag.confirming),
    'a confirming attempt booked its chain',
  );
  const isHere = touchesUnit(state, words, record) && !hasAny(flags, OpenFlag.noMoney);
  if (isHere && resolves(words, record)) settleResolution(state, slot, decided, event);
  else if (isHere && decided === CREATED) {
    const clearing = words[row + OpenRowWord.clearing]!;
    const debit = accountOfSide(state, words, record, true, clearing);
    const credit = accountOfSide(state, words, record, false, clearing);
    book(state, words, record, debit, credit, clearing, words, row + OpenRowWord.requested);
  }
  if (!hasAny(flags, OpenFlag.noId)) markFailedIfTransient(state, decided, words, record);
}

function book(
  state: LedgerState,
  record: Uint32Array,
  at: number,
  debit: AccountHandle,
  credit: AccountHandle,
  clearing: number,
  requested: Uint32Array,
  requestedAt: number,
): void {
  applyToAccounts(state, record, at, debit, credit);
  state.outcome.takeTimestamp(record, at + W.timestamp);
  const debitUnit = state.debitUnitOf(record, at);
  const creditUnit = state.creditUnitOf(record, at);
  const isHome = debitUnit === state.unit;

  const kind =
    debitUnit === creditUnit ? RowKind.both : isHome ? RowKind.debitSide : RowKind.creditSide;
  const otherUnit = kind === RowKind.both ? 0 : isHome ? creditUnit : debitUnit;
  const hash = state.ids.hashOf(record, at + W.id);
  const kindWord = rowKindOn(kind, clearing) | RowKindFlag.chained;
  bookTransfer(state, record, at, hash, debit, credit, kindWord, otherUnit, state.time);
  if (isBalancing(record, at) && !equal(record, at + W.amount, requested, requestedAt)) {
    recordRequested(state, requested, requestedAt);
  }
  if (isPending(record, at)) recordPendingSide(state, record, at, isHome);
  if (isBlocking(record, at)) setBlock(state);
}
