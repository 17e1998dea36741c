import { isBlocking } from '../block.ts';
import { openFlagsOf } from '../crossing-kind.ts';
import { hasAny, isPending, ledgerOf } from '../fields.ts';
import { type AccountHandle, NO_ACCOUNT, type OpenPlace } from '../handle.ts';
import { IdStatus } from '../ids/id-status.ts';
import { invariant } from '../invariant.ts';
import { OpenFlag, OpenRowWord, RowKind, RowKindFlag, TransferWord } from '../layout.ts';
import { balances, resolves, rowKindOn } from '../row-kind.ts';
import type { LedgerState } from '../state/state.ts';
import { CREATED, InternalStatus, TransferStatus } from '../status.ts';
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
  notePendingSide,
  noteRequested,
} from '../transfers/posting.ts';
import { statusOfSide } from '../transfers/side-rules.ts';
import { statusOfMissing } from '../transfers/undecided.ts';
import { equal } from '../u128.ts';
import { settleResolution } from './resolve-in-chain.ts';

const W = TransferWord;

/**
 * The unit of a member's other side has not been asked yet, or has found an account of the record's
 * ledger. Or it has put its account's ledger into the record (OpenFlag.otherLedger).
 */
export type OtherSide = 'untested' | 'tested' | 'other ledger';

// A unit sees one transfer of a chain over units: it may own both accounts, one, or none. Records
// have the timestamp that the chain's first unit gave them.

export function touches(state: LedgerState, record: Uint32Array, at: number): boolean {
  return (
    state.debitUnitOf(record, at) === state.unit || state.creditUnitOf(record, at) === state.unit
  );
}

/**
 * Tells what is known of the member's id here, be it of another unit's accounts; OK: nothing.
 * `event` is its number in the entry.
 */
export function statusOfId(
  state: LedgerState,
  record: Uint32Array,
  at: number,
  event: number,
): number {
  const { ids, outcome } = state;
  const id = at + W.id;
  const known = ids.locate(ids.hashOf(record, id), record, id, event, state.ruleVersion);
  switch (known) {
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
      return statusWithoutRow(known);
  }
}

/** What a post or void leaves out is compared as its pending transfer's, if that is here. */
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
    // The row of an earlier member for other units has resolved nothing here.
    pending = touches(state, stored, s)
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
 * Returns the number of the clearing account that the member's leg is to be on here, if it has one
 * (chooseClearing). Must be called in an open Chain only.
 */
export function chooseMembers(state: LedgerState, record: Uint32Array, at: number): number {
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
 * Tests the member by all rules of this unit's accounts, which it touches, and books it if they
 * allow that. Must be called in an open Chain only. `clearing` comes from chooseMembers. If
 * the member balances, `state.asked` has its own amount.
 */
export function tryMember(
  state: LedgerState,
  record: Uint32Array,
  at: number,
  clearing: number,
  other: OtherSide,
): number {
  invariant(state.chain.open, 'a chain member is tried where it cannot be undone');
  const debit = accountOfSide(state, record, at, true, clearing);
  if (debit === NO_ACCOUNT) return statusOfMissing(state, record, at, true);
  const credit = accountOfSide(state, record, at, false, clearing);
  if (credit === NO_ACCOUNT) return statusOfMissing(state, record, at, false);
  const ledgers = statusOfLedgers(state, record, at, debit, credit, other);
  if (ledgers !== OK) return ledgers;
  const lo = record[at + W.timestamp]!;
  const hi = record[at + W.timestamp + 1]!;
  const status = statusOfSide(state, record, at, lo, hi, debit, credit);
  if (status !== OK) return status;
  state.chain.save(state, debit);
  state.chain.save(state, credit);
  book(state, record, at, debit, credit, clearing, state.asked, 0);
  return CREATED;
}

/** A clearing account has the record's ledger, so that the other account alone can differ. */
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

/** The chain is decided: the member is booked, or nothing is left of it. */
export function settleMember(
  state: LedgerState,
  place: OpenPlace,
  decided: number,
  event: number,
): void {
  const words = state.channels.pool.pageOf(place);
  const row = state.channels.pool.offsetOf(place);
  const record = row + OpenRowWord.record;
  const flags = openFlagsOf(words, row);
  invariant(decided !== CREATED || !hasAny(flags, OpenFlag.doomed), 'a doomed chain was booked');
  const isHere = touches(state, words, record) && !hasAny(flags, OpenFlag.noMoney);
  if (isHere && resolves(words, record)) settleResolution(state, place, decided, event);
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

  const leg =
    debitUnit === creditUnit ? RowKind.both : isHome ? RowKind.debitSide : RowKind.creditSide;
  const otherUnit = leg === RowKind.both ? 0 : isHome ? creditUnit : debitUnit;
  const hash = state.ids.hashOf(record, at + W.id);
  const flagged = rowKindOn(leg, clearing) | RowKindFlag.chained;
  bookTransfer(state, record, at, hash, debit, credit, flagged, otherUnit, state.time);
  if (balances(record, at) && !equal(record, at + W.amount, requested, requestedAt)) {
    noteRequested(state, requested, requestedAt);
  }
  if (isPending(record, at)) notePendingSide(state, record, at, isHome);
  if (isBlocking(record, at)) setBlock(state);
}
