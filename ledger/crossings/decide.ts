import { crossingKindOf, isChainMember, isNewTransfer } from '../crossing-kind.ts';
import { isPending, ledgerOf } from '../fields.ts';
import { type AccountHandle, NO_ACCOUNT } from '../handle.ts';
import { IdStatus } from '../ids/id-status.ts';
import { invariant } from '../invariant.ts';
import { CrossingKind, OpenRowWord, RowKind, TransferWord } from '../layout.ts';
import { balancesBoth, isImported, rowKindOn, startsAtCredit } from '../row-kind.ts';
import { type Channel, DecidedWord } from '../state/channels.ts';
import type { LedgerState } from '../state/state.ts';
import { InternalStatus, isRefusal, TransferStatus } from '../status.ts';
import { statusOfAccounts } from '../transfers/account-rules.ts';
import { limitToBalance, markFailedIfTransient, OK } from '../transfers/amount-rules.ts';
import { chooseClearing, clearingAt, needChosen } from '../transfers/clearing.ts';
import { existingTransferStatus, statusWithoutRow } from '../transfers/exists-rules.ts';
import { importedFarStatus } from '../transfers/import-rules.ts';
import { applyToAccounts, bookTransfer, recordPendingSide, rowTime } from '../transfers/posting.ts';
import { statusOfMissing } from '../transfers/undecided.ts';
import { followDebitUnit } from './follow-home.ts';
import { recordDecision } from './record-decision.ts';

const W = TransferWord;
const S = TransferStatus;

/** An amount of 0. Read-only. */
const NOTHING = new Uint32Array(4);

/**
 * The commit point of the two-phase commit: checks a transfer that another unit has prepared
 * against this unit's account, and books it against a clearing account or refuses it. A post, void
 * or expiry that the other unit has already booked is applied without checks.
 *
 * Idempotent: a repeated `sequence` gets the recorded answer, until the other unit acknowledges it.
 * The result has the decision's timestamp.
 */
export function decideCrossing(
  state: LedgerState,
  channel: Channel,
  sequence: number,
  kind: number,
  record: Uint32Array,
  at: number,
  event: number,
): number {
  const { outcome, time } = state;
  const { otherUnit } = channel;
  invariant(!isChainMember(kind), 'a chain member is decided without its chain');
  invariant(sequence > 0, 'a crossing has no sequence');
  invariant(!state.chain.open, 'a crossing is decided inside an undoable chain');
  outcome.crossing(otherUnit, sequence);
  if (sequence <= channel.forgottenThrough) return InternalStatus.decision_forgotten;
  const decidedAt = channel.decided.find(sequence);
  const isNew = isNewTransfer(kind);
  const isDebit = isNew && startsAtCredit(record, at);
  if (decidedAt >= 0)
    return repeatDecision(state, channel, decidedAt, sequence, record, at, isDebit);
  state.prepares = false;
  const found = isNew
    ? outcomeOf(state, otherUnit, record, at, event)
    : followDebitUnit(state, otherUnit, kind, record, at, event);
  const status = found === InternalStatus.undecided ? InternalStatus.gives_way : found;
  const isBooked = status === S.created;
  outcome.reset(isBooked ? state.lastRowLo : time.lo, isBooked ? state.lastRowHi : time.hi);
  outcome.crossing(otherUnit, sequence);
  // The transfer must wait. Record no decision, because the other unit will ask again.
  if (status === InternalStatus.in_flight) {
    state.untracedIndex = state.index;
    return status;
  }
  const isGivenUp = status === InternalStatus.wrong_unit || status === InternalStatus.gives_way;
  invariant(isBooked || isRefusal(status) || isGivenUp, 'a decision has no final status');
  invariant(isBooked || isNew, 'the far unit refuses a committed crossing');
  markFailedIfTransient(state, status, record, at);
  if (isBooked) reportLocal(state, record, at, isDebit);
  if (isBooked && isNew && balancesBoth(record, at)) outcome.amount = state.amount.slice();
  recordDecision(state, channel, sequence, kind, status, outcome.amount);
  return status;
}

function repeatDecision(
  state: LedgerState,
  channel: Channel,
  decidedAt: number,
  sequence: number,
  record: Uint32Array,
  at: number,
  isDebit: boolean,
): number {
  const { words } = channel.decided;
  const status = words[decidedAt + DecidedWord.status]!;
  state.outcome.takeTimestamp(words, decidedAt + DecidedWord.timestamp);
  if (status !== S.created) return status;
  reportLocal(state, record, at, isDebit);
  if (isDebit && balancesBoth(record, at)) {
    state.outcome.amount = channel.amounts.get(sequence) ?? NOTHING;
  }
  return status;
}

/** Selects this unit's account of the transfer, so that the result can include its balances. */
function reportLocal(
  { accounts, outcome }: LedgerState,
  record: Uint32Array,
  at: number,
  isDebit: boolean,
): void {
  if (isDebit) outcome.debit = accounts.find(record, at + W.debitAccountId);
  else outcome.credit = accounts.find(record, at + W.creditAccountId);
}

function outcomeOf(
  state: LedgerState,
  otherUnit: number,
  record: Uint32Array,
  at: number,
  event: number,
): number {
  const isDebit = startsAtCredit(record, at);
  const localAt = at + (isDebit ? W.debitAccountId : W.creditAccountId);
  // Another unit owns the account. The sending unit aborts the transfer, and it is routed again.
  if (!state.owns(record, localAt)) return InternalStatus.wrong_unit;
  const { ids } = state;
  const idAt = at + W.id;
  const idStatus = ids.locate(ids.hashOf(record, idAt), record, idAt, event, state.ruleVersion);
  if (idStatus === IdStatus.failed || idStatus >= IdStatus.archived)
    return statusWithoutRow(idStatus);
  if (idStatus === IdStatus.open && state.isSerializable) return InternalStatus.undecided;
  // A linked chain has locked the id. Under old rules a chain never waits in this unit, so waiting
  // for it can't deadlock.
  if (idStatus === IdStatus.open && isOfChain(ids.foundWords, ids.foundAt)) {
    return InternalStatus.in_flight;
  }
  // The id belongs to a booked or in-flight transfer of this unit, so a client has used it twice.
  // Refuse rather than wait for an in-flight one, because two units could wait for each other.
  if (idStatus !== IdStatus.none) return statusOfExisting(state, record, at);
  const local = state.accounts.find(record, localAt);
  if (local === NO_ACCOUNT) return statusOfMissing(state, record, at, isDebit);
  const ledger = ledgerOf(record, at);
  if (state.accounts.ledgerOf(local) !== ledger) return S.accounts_must_have_the_same_ledger;
  if (isImported(record, at)) {
    const [debit, credit] = isDebit ? [local, NO_ACCOUNT] : [NO_ACCOUNT, local];
    const imported = importedFarStatus(state, record, at, debit, credit);
    if (imported !== OK) return imported;
  }
  const lo = record[at + W.timestamp]!;
  const hi = record[at + W.timestamp + 1]!;
  const isBoth = balancesBoth(record, at);
  if (isBoth) limitToBalance(state, record, at, local, NO_ACCOUNT);
  const [words, w] = isBoth ? [state.draft, 0] : [record, at];
  const side = isDebit ? 'credit' : 'debit';
  const chosen = chooseClearing(state, ledger, otherUnit, side, words, w + W.amount);
  const status = isDebit
    ? statusOfAccounts(state, words, w, lo, hi, local, chosen)
    : statusOfAccounts(state, words, w, lo, hi, chosen, local);
  if (status !== OK) return status;
  const clearing = needChosen(state, chosen, ledger, otherUnit);
  bookSide(state, otherUnit, clearing, words, w, ids.hash, local, isDebit, 0);
  return S.created;
}

/**
 * Books this unit's side of a cross-unit transfer: on the account `local`, against the clearing
 * account for `otherUnit`. `hash` is that of the transfer's id, and `kindFlags` are RowKindFlag
 * bits.
 */
export function bookSide(
  state: LedgerState,
  otherUnit: number,
  clearing: AccountHandle,
  record: Uint32Array,
  at: number,
  hash: number,
  local: AccountHandle,
  isDebit: boolean,
  kindFlags: number,
): void {
  invariant(state.accounts.isClearing(clearing), 'a crossing is booked without a clearing account');
  const debit = isDebit ? local : clearing;
  const credit = isDebit ? clearing : local;
  applyToAccounts(state, record, at, debit, credit);
  state.outcome.takeTimestamp(record, at + W.timestamp);
  const side = isDebit ? RowKind.debitSide : RowKind.creditSide;
  const kind = rowKindOn(side, clearingAt(state, clearing)) | kindFlags;
  const time = rowTime(state, isImported(record, at));
  bookTransfer(state, record, at, hash, debit, credit, kind, otherUnit, time);
  if (isPending(record, at)) recordPendingSide(state, record, at, isDebit);
}

/**
 * Whether the in-flight cross-unit transfer whose record is at `record` belongs to a linked chain.
 * The record must be inside its in-flight row, which has the kind.
 */
function isOfChain(words: Uint32Array, record: number): boolean {
  return crossingKindOf(words, record - OpenRowWord.record) === CrossingKind.chain;
}

function statusOfExisting(state: LedgerState, record: Uint32Array, at: number): number {
  const status = existingTransferStatus(record, at, state.ids.foundWords, state.ids.foundAt);
  // An identical transfer can't be booked here already, because repeated requests get the recorded
  // decision. Refusing it would make the other unit release the amount, and so create money.
  invariant(status !== S.exists, 'a transfer crossed twice');
  return status;
}
