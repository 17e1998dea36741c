import { statusOfNewAccount, tryAccount } from '../accounts/account-member.ts';
import { claimBalanced, fixAmount } from '../crossings/chain-amount.ts';
import { chooseMembers, statusOfId, touches, tryMember } from '../crossings/chain-member.ts';
import { hasTested, isFirstFailure, NO_UNIT } from '../crossings/chain-route.ts';
import type { Members } from '../crossings/members.ts';
import { tryResolve } from '../crossings/resolve-in-chain.ts';
import {
  doubtedMember,
  doubtedStatus,
  doubtingUnit,
  doubtStatus,
  isSearch,
  lacksAccounts,
  Rank,
  rankOf,
} from '../doubt.ts';
import { BALANCING, CLOSING, flagsOf, hasAny, isLinked } from '../fields.ts';
import { IdStatus } from '../ids/id-status.ts';
import { invariant } from '../invariant.ts';
import {
  AccountWord,
  CrossingKind,
  OpenFlag,
  TransferFlag,
  TransferRowWord,
  TransferWord,
} from '../layout.ts';
import { balances, resolves } from '../row-kind.ts';
import { debitHome } from '../spread.ts';
import { beginEvent } from '../state/event.ts';
import { mayOpen } from '../state/open-crossing.ts';
import type { LedgerState } from '../state/state.ts';
import {
  CREATED,
  InternalStatus,
  isRefusal,
  LINKED_EVENT_CHAIN_OPEN,
  TransferStatus,
} from '../status.ts';
import { OK } from '../transfers/amount-rules.ts';
import { isNobodys, statusOfFields, statusOfHead } from '../transfers/field-rules.ts';
import { statusOfResolutionFields } from '../transfers/resolve-pending.ts';
import { copy } from '../u128.ts';
import { copyRecord } from '../words.ts';

const W = TransferWord;
const F = TransferFlag;
const S = TransferStatus;
/** Before RuleVersion.serializable no member of a chain over units could have these flags. */
const UNSUPPORTED_BEFORE = BALANCING | CLOSING | F.imported;

/** A member of the chain failed with this. */
export interface Failure {
  readonly member: number;
  readonly status: number;
  readonly timestampLo: number;
  readonly timestampHi: number;
}

/**
 * Applies this unit's part of a chain over units, in an open Chain. Returns the first failure, or
 * null, and leaves the clock anywhere. `next` is the unit that would be asked then.
 */
export function tryChain(
  state: LedgerState,
  members: Members,
  isFirstUnit: boolean,
  next: number,
): Failure | null {
  const { outcome, stored, time } = state;
  invariant(state.chain.open, 'a chain is tried where it cannot be undone');
  const { words, at, stride, doubt } = members;
  const { lo, hi } = time;
  const waits = { member: 0, status: InternalStatus.in_flight, timestampLo: lo, timestampHi: hi };
  if (!hasUsableDoubt(state, members)) return { ...waits, status: InternalStatus.gives_way };
  const doubted = doubt === 0 ? members.count : doubtedMember(doubt);
  state.prepares = next !== NO_UNIT;
  let failure: Failure | null = null;
  for (let i = 0; i < members.count && i <= doubted; i += 1) {
    beginEvent(state);
    copyRecord(words, at + i * stride, stored, 0);
    if (members.requested.length > 0 && balances(stored)) {
      copy(members.requested, i * 4, stored, W.amount);
    }
    state.earlier = members.earlier[i]!;
    const status = (i === doubted ? tryDoubted : tryOne)(state, members, i, isFirstUnit);
    if (status !== CREATED) {
      const { timestampLo, timestampHi } = outcome;
      const told = toTell(state, members, i, status, isFirstUnit);
      failure ??= { member: i, status: told, timestampLo, timestampHi };
      // The chain is given up, but its next attempt gets all guesses that this unit can correct.
      if (status !== InternalStatus.amount_differs) break;
    }
    time.next();
  }
  if (failure !== null) return failure;
  if (mayOpen(state, next)) return null;
  return { ...waits, status: toTell(state, members, 0, waits.status, isFirstUnit) };
}

/**
 * A unit that was restarted has lost the doubt of a doomed chain. A broken peer may send one that
 * names no refusal, no member or no unit.
 */
function hasUsableDoubt({ slots }: LedgerState, { kind, count, doubt, flags }: Members): boolean {
  if (doubt === 0) return flags.every((own) => !hasAny(own, OpenFlag.doomed));
  return (
    kind === CrossingKind.chain &&
    doubtedStatus(doubt) !== OK &&
    doubtedMember(doubt) < count &&
    slots?.includes(doubtingUnit(doubt)) === true
  );
}

function toTell(
  state: LedgerState,
  members: Members,
  member: number,
  status: number,
  isFirstUnit: boolean,
): number {
  // Outside of its first unit a chain must not wait, or two could wait for each other.
  const waits = status === InternalStatus.in_flight || status === InternalStatus.undecided;
  if (waits && !isFirstUnit) return InternalStatus.gives_way;
  const mayDoubt = isRefusal(status) && state.isSerializable && members.kind === CrossingKind.chain;
  if (!mayDoubt || isFirstFailure(state, members, member, status)) return status;
  return doubtStatus(state.unit, status);
}

/** Tests the member that is in `state.stored`. */
function tryOne(
  state: LedgerState,
  members: Members,
  member: number,
  isFirstUnit: boolean,
): number {
  const { stored } = state;
  if (member === members.count - 1 && isLinked(stored, 0)) return LINKED_EVENT_CHAIN_OPEN;
  let status = isFirstUnit ? statusAtFirst(state, members, member) : OK;
  if (status !== OK) return status;
  if (members.kind === CrossingKind.account) {
    return tryAccount(state, stored, 0, members.event + member);
  }
  if (state.deferred.sharesId(stored, 0)) return InternalStatus.in_flight;
  status = statusOfId(state, stored, 0, members.event + member);
  if (status === OK && isFirstUnit) status = statusOfRecord(state);
  return status === OK ? tryHere(state, members, member, isFirstUnit) : status;
}

/**
 * Tests the member at which a doomed chain is expected to fail. In the last unit it never passes. In
 * the others it does unless it fails earlier than that.
 */
function tryDoubted(
  state: LedgerState,
  members: Members,
  member: number,
  isFirstUnit: boolean,
): number {
  const { stored } = state;
  const expected = doubtedStatus(members.doubt);
  const last = doubtingUnit(members.doubt);
  if (isSearch(expected, stored, 0)) return trySearch(state, members, member);
  const home = state.debitUnitOf(stored, 0);
  const rank = rankOf(expected, stored, 0, home === last);
  // The record itself is at fault, or its id is taken, and that does not pass with time.
  if (rank <= Rank.fields) {
    const known = rank <= Rank.head ? OK : statusOfId(state, stored, 0, members.event + member);
    if (state.unit === last) return known === OK ? expected : known;
    members.flags[member]! |= OpenFlag.noMoney | OpenFlag.noId;
    return known !== OK && rank > Rank.id ? known : CREATED;
  }
  const status = tryOne(state, members, member, isFirstUnit);
  if (status === CREATED) return state.unit === last ? InternalStatus.refusal_gone : CREATED;
  if (!isRefusal(status)) return status;
  const found = rankOf(status, stored, 0, home === state.unit);
  if (state.unit === last) return found <= rank ? status : InternalStatus.refusal_gone;
  if (found < rank) return status;
  if (resolves(stored) || found <= Rank.accounts) members.flags[member]! |= OpenFlag.noMoney;
  if (status === S.transfer_must_have_the_same_ledger_as_accounts) {
    members.flags[member]! |= OpenFlag.otherLedger;
  }
  return CREATED;
}

/** Tests that this unit knows neither the post or void in `state.stored` nor its pending transfer. */
function trySearch(state: LedgerState, members: Members, member: number): number {
  const { stored } = state;
  const event = members.event + member;
  if (state.deferred.sharesId(stored, 0)) return InternalStatus.in_flight;
  const known = statusOfId(state, stored, 0, event);
  // Another try has booked it. This route could not tell when, so the gateway must ask its home unit.
  if (known === S.exists) return InternalStatus.refusal_gone;
  if (known !== OK) return known;
  const pending = state.ids.locatePending(stored, W.pendingId, event);
  if (pending === IdStatus.row || pending === IdStatus.open) return InternalStatus.refusal_gone;
  if (pending === IdStatus.archived) return S.pending_transfer_archived;
  if (state.unit === doubtingUnit(members.doubt)) return S.pending_transfer_not_found;
  members.flags[member]! |= OpenFlag.noMoney;
  return CREATED;
}

/** Tests what the first unit alone finds out. A transfer in `state.stored` gets its timestamp. */
function statusAtFirst(state: LedgerState, { kind, doubt }: Members, member: number): number {
  const { stored } = state;
  const isAccount = kind === CrossingKind.account;
  const status = isAccount ? statusOfNewAccount(state, stored, 0) : statusOfNewTransfer(state);
  if (status !== OK || member !== 0 || doubt !== 0) return status;
  const home = isAccount ? AccountWord.id : debitHome(stored, 0);
  return isNobodys(stored, home) || state.owns(stored, home) ? OK : InternalStatus.wrong_unit;
}

function statusOfNewTransfer(state: LedgerState): number {
  const { stored, time } = state;
  const flags = flagsOf(stored);
  // An import must be newer than all rows of a unit, which it may not be once all have agreed.
  const unsupported = !state.isSerializable ? UNSUPPORTED_BEFORE : state.isImport ? F.imported : 0;
  if (hasAny(flags, unsupported)) return S.crossing_chain_unsupported;
  const head = statusOfHead(state, stored, 0, flags);
  if (head !== OK) return head;
  stored[W.timestamp] = time.lo;
  stored[W.timestamp + 1] = time.hi;
  return OK;
}

/** Tests what the record in `state.stored` alone decides. */
function statusOfRecord({ stored, isSerializable }: LedgerState): number {
  const flags = flagsOf(stored);
  if (!resolves(stored)) return statusOfFields(stored, 0, flags);
  const status = statusOfResolutionFields(stored, 0, flags);
  if (status !== OK) return status;
  // The gateway names both accounts, for they tell which units take part; but it can't name those
  // of a pending transfer that no unit has.
  const isUnnamed =
    lacksAccounts(stored, 0) || (!isSerializable && isNobodys(stored, W.creditAccountId));
  return isUnnamed ? S.pending_transfer_not_found : OK;
}

/** Tests the record in `state.stored`, in a unit that may have nothing to do with it. */
function tryHere(
  state: LedgerState,
  members: Members,
  member: number,
  isFirstUnit: boolean,
): number {
  const { stored, ids } = state;
  if (touches(state, stored, 0)) {
    const status = resolves(stored, 0)
      ? tryResolveHere(state, members, member)
      : tryNewHere(state, members, member);
    if (status !== CREATED) return status;
  }
  if (!isFirstUnit || ids.locateResident(stored, W.id) !== IdStatus.none) return CREATED;
  // The row lets the next member with the same id be found out, though no other unit may see both.
  // The chain is undone here.
  const serial = ids.addRow(ids.hashOf(stored, W.id));
  const row = ids.rows.offsetOf(serial);
  copyRecord(stored, 0, ids.rows.wordsOf(serial), row);
  const words = ids.rows.wordsOf(serial);
  words.fill(0, row + TransferRowWord.previousDebit, row + TransferRowWord.rowTimestamp);
  words[row + TransferRowWord.rowTimestamp] = state.time.lo;
  words[row + TransferRowWord.rowTimestamp + 1] = state.time.hi;
  return CREATED;
}

function tryNewHere(state: LedgerState, members: Members, member: number): number {
  const { stored, unit } = state;
  const debitUnit = state.debitUnitOf(stored, 0);
  const otherUnit = debitUnit === unit ? state.creditUnitOf(stored, 0) : debitUnit;
  const isTested = hasTested(state, members, otherUnit);
  const isRight =
    !balances(stored) || fixAmount(state, members, member, isTested && otherUnit !== unit);
  const clearing = chooseMembers(state, stored, 0);
  members.clearings[member] = clearing;
  const hasOtherLedger = hasAny(members.flags[member]!, OpenFlag.otherLedger);
  const other = hasOtherLedger ? 'other ledger' : isTested ? 'tested' : 'untested';
  const status = tryMember(state, stored, 0, clearing, other);
  if (isRight || status === InternalStatus.undecided) return status;
  if (status !== CREATED && rankOf(status, stored, 0, true) <= Rank.closed) return status;
  claimBalanced(state);
  return InternalStatus.amount_differs;
}

function tryResolveHere(
  state: LedgerState,
  { words, at, stride, event }: Members,
  member: number,
): number {
  state.outcome.takeTimestamp(state.stored, W.timestamp);
  return tryResolve(state, words, at + member * stride, event + member);
}
