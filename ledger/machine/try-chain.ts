import { statusOfNewAccount, tryAccount } from '../accounts/account-member.ts';
import { claimBalanced, fixAmount } from '../crossings/chain-amount.ts';
import {
  chooseMemberClearing,
  statusOfId,
  touchesUnit,
  tryMember,
} from '../crossings/chain-member.ts';
import { hasChecked, isFirstFailure, NO_UNIT } from '../crossings/chain-route.ts';
import type { ChainMembers } from '../crossings/members.ts';
import { tryResolve } from '../crossings/resolve-in-chain.ts';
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
import {
  isSearch,
  lacksAccounts,
  provisionalStatus,
  RuleRank,
  rankOf,
  refusedMember,
  refusedStatus,
  refusingUnit,
} from '../provisional-refusal.ts';
import { isBalancing, resolves } from '../row-kind.ts';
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
import { isReservedId, statusOfFields, statusOfHead } from '../transfers/field-rules.ts';
import { statusOfResolutionFields } from '../transfers/resolve-pending.ts';
import { copy } from '../u128.ts';
import { copyRecord } from '../words.ts';

const W = TransferWord;
const F = TransferFlag;
const S = TransferStatus;
/**
 * The transfer flags that linked chains across units can't use under old rules, before
 * RuleVersion.serializable.
 */
const UNSUPPORTED_BEFORE = BALANCING | CLOSING | F.imported;

/**
 * The first transfer or account of a linked chain across units that failed in this unit: its index
 * in the chain (`member`), and the status and timestamp for its result.
 */
export interface ChainFailure {
  readonly member: number;
  readonly status: number;
  readonly timestampLo: number;
  readonly timestampHi: number;
}

/**
 * Tentatively applies this unit's part of a linked chain that spans units, and returns the first
 * failure or null. `next` is the unit that the chain visits next, or NO_UNIT. The caller must have
 * opened the undo log, and must reset `state.time` afterwards.
 */
export function tryChain(
  state: LedgerState,
  members: ChainMembers,
  isFirstUnit: boolean,
  next: number,
): ChainFailure | null {
  const { outcome, draft, time } = state;
  invariant(state.chain.open, 'a chain is tried without an open undo log');
  const { words, at, stride, provisional } = members;
  const { lo, hi } = time;
  const waits = { member: 0, status: InternalStatus.in_flight, timestampLo: lo, timestampHi: hi };
  if (!isConfirmable(state, members)) return { ...waits, status: InternalStatus.gives_way };
  const refused = provisional === 0 ? members.count : refusedMember(provisional);
  state.prepares = next !== NO_UNIT;
  let failure: ChainFailure | null = null;
  for (let i = 0; i < members.count && i <= refused; i += 1) {
    beginEvent(state);
    copyRecord(words, at + i * stride, draft, 0);
    if (members.requested.length > 0 && isBalancing(draft)) {
      copy(members.requested, i * 4, draft, W.amount);
    }
    state.dependencies = members.dependencies[i]!;
    const status = (i === refused ? tryRefused : tryOne)(state, members, i, isFirstUnit);
    if (status !== CREATED) {
      const { timestampLo, timestampHi } = outcome;
      const reported = statusToReport(state, members, i, status, isFirstUnit);
      failure ??= { member: i, status: reported, timestampLo, timestampHi };
      // A transfer that is capped at a balance assumed a wrong amount, so the chain is aborted. Go
      // on nevertheless, to correct all such amounts for the retry.
      if (status !== InternalStatus.amount_differs) break;
    }
    time.next();
  }
  if (failure !== null) return failure;
  if (mayOpen(state, next)) return null;
  return { ...waits, status: statusToReport(state, members, 0, waits.status, isFirstUnit) };
}

/**
 * A refused linked chain may be sent again, so that its other units (shards) check whether it
 * breaks an earlier rule. It must then carry the first refusal (`provisional`). Returns false if a
 * restart of the forwarding unit has lost that refusal, or if it is malformed. True otherwise, also
 * for a chain that was never refused.
 */
function isConfirmable(
  { slots }: LedgerState,
  { kind, count, provisional, flags }: ChainMembers,
): boolean {
  if (provisional === 0) return flags.every((own) => !hasAny(own, OpenFlag.confirming));
  return (
    kind === CrossingKind.chain &&
    refusedStatus(provisional) !== OK &&
    refusedMember(provisional) < count &&
    slots?.includes(refusingUnit(provisional)) === true
  );
}

/**
 * Returns the status to report when transfer number `member` of a linked chain across units
 * (shards) fails with `status`. It differs in two cases:
 * - "must wait" becomes "abort and retry" after the chain's first unit, to avoid deadlock;
 * - a refusal is marked as not final if another unit could still find an earlier failure.
 */
function statusToReport(
  state: LedgerState,
  members: ChainMembers,
  member: number,
  status: number,
  isFirstUnit: boolean,
): number {
  // After its first unit a chain holds reserved amounts, so it must not wait: two chains could
  // deadlock.
  const waits = status === InternalStatus.in_flight || status === InternalStatus.undecided;
  if (waits && !isFirstUnit) return InternalStatus.gives_way;
  const mayConfirm =
    isRefusal(status) && state.isSerializable && members.kind === CrossingKind.chain;
  if (!mayConfirm || isFirstFailure(state, members, member, status)) return status;
  return provisionalStatus(state.unit, status);
}

/**
 * Checks one transfer or account of a linked chain across units, which the caller has copied to
 * `state.draft`. Tentatively applies this unit's part of it, and returns its status.
 */
function tryOne(
  state: LedgerState,
  members: ChainMembers,
  member: number,
  isFirstUnit: boolean,
): number {
  const { draft } = state;
  if (member === members.count - 1 && isLinked(draft, 0)) return LINKED_EVENT_CHAIN_OPEN;
  let status = isFirstUnit ? statusAtFirst(state, members, member) : OK;
  if (status !== OK) return status;
  if (members.kind === CrossingKind.account) {
    return tryAccount(state, draft, 0, members.event + member);
  }
  if (state.deferred.sharesId(draft, 0)) return InternalStatus.in_flight;
  status = statusOfId(state, draft, 0, members.event + member);
  if (status === OK && isFirstUnit) status = statusOfRecord(state);
  return status === OK ? tryHere(state, members, member, isFirstUnit) : status;
}

/**
 * A refused linked chain is sent through its units (shards) again, because the client must get the
 * first rule that it breaks. This is one unit's check of the refused transfer, and returns its
 * status. The unit that refused it never passes it. Any other returns CREATED, unless an earlier
 * rule fails there or it must wait.
 */
function tryRefused(
  state: LedgerState,
  members: ChainMembers,
  member: number,
  isFirstUnit: boolean,
): number {
  const { draft } = state;
  const expected = refusedStatus(members.provisional);
  const last = refusingUnit(members.provisional);
  if (isSearch(expected, draft, 0)) return trySearch(state, members, member);
  const home = state.debitUnitOf(draft, 0);
  const rank = rankOf(expected, draft, 0, home === last);
  // The refusal concerns the transfer's own fields or its id, so it can't go away with time.
  if (rank <= RuleRank.fields) {
    const idStatus =
      rank <= RuleRank.head ? OK : statusOfId(state, draft, 0, members.event + member);
    if (state.unit === last) return idStatus === OK ? expected : idStatus;
    members.flags[member]! |= OpenFlag.noMoney | OpenFlag.noId;
    return idStatus !== OK && rank > RuleRank.id ? idStatus : CREATED;
  }
  const status = tryOne(state, members, member, isFirstUnit);
  if (status === CREATED) return state.unit === last ? InternalStatus.refusal_gone : CREATED;
  if (!isRefusal(status)) return status;
  const found = rankOf(status, draft, 0, home === state.unit);
  if (state.unit === last) return found <= rank ? status : InternalStatus.refusal_gone;
  if (found < rank) return status;
  if (resolves(draft) || found <= RuleRank.accounts) members.flags[member]! |= OpenFlag.noMoney;
  if (status === S.transfer_must_have_the_same_ledger_as_accounts) {
    members.flags[member]! |= OpenFlag.otherLedger;
  }
  return CREATED;
}

/**
 * If a post or void omits its accounts, its pending transfer could be in any unit (shard), so all
 * are searched before it is refused as "not found". This searches one unit for the post or void in
 * `state.draft`, and returns its status. CREATED means that the search goes on: neither the pending
 * transfer nor a transfer with the same id is here.
 */
function trySearch(state: LedgerState, members: ChainMembers, member: number): number {
  const { draft } = state;
  const event = members.event + member;
  if (state.deferred.sharesId(draft, 0)) return InternalStatus.in_flight;
  const idStatus = statusOfId(state, draft, 0, event);
  // Another attempt has booked this post or void. Its timestamp can't be returned from here, so the
  // sender must retry at the unit that has it.
  if (idStatus === S.exists) return InternalStatus.refusal_gone;
  if (idStatus !== OK) return idStatus;
  const pending = state.ids.locatePending(draft, W.pendingId, event);
  if (pending === IdStatus.row || pending === IdStatus.open) return InternalStatus.refusal_gone;
  if (pending === IdStatus.archived) return S.pending_transfer_archived;
  if (state.unit === refusingUnit(members.provisional)) return S.pending_transfer_not_found;
  members.flags[member]! |= OpenFlag.noMoney;
  return CREATED;
}

/**
 * Runs the checks on a linked chain's transfer or account (in `state.draft`) that only the first of
 * its units runs: timestamp, flags, id range and routing. Also gives a transfer its timestamp.
 */
function statusAtFirst(
  state: LedgerState,
  { kind, provisional }: ChainMembers,
  member: number,
): number {
  const { draft } = state;
  const isAccount = kind === CrossingKind.account;
  const status = isAccount ? statusOfNewAccount(state, draft, 0) : statusOfNewTransfer(state);
  if (status !== OK || member !== 0 || provisional !== 0) return status;
  const home = isAccount ? AccountWord.id : debitHome(draft, 0);
  return isReservedId(draft, home) || state.owns(draft, home) ? OK : InternalStatus.wrong_unit;
}

function statusOfNewTransfer(state: LedgerState): number {
  const { draft, time } = state;
  const flags = flagsOf(draft);
  // An import must be newer than all transfers of a unit, which may no longer be true by the time
  // that the chain commits in all units.
  const unsupported = !state.isSerializable ? UNSUPPORTED_BEFORE : state.isImport ? F.imported : 0;
  if (hasAny(flags, unsupported)) return S.crossing_chain_unsupported;
  const head = statusOfHead(state, draft, 0, flags);
  if (head !== OK) return head;
  draft[W.timestamp] = time.lo;
  draft[W.timestamp + 1] = time.hi;
  return OK;
}

/**
 * Checks the rules that depend only on the fields of the transfer, post or void being applied
 * (`state.draft`). Returns a refusal or OK.
 */
function statusOfRecord({ draft, isSerializable }: LedgerState): number {
  const flags = flagsOf(draft);
  if (!resolves(draft)) return statusOfFields(draft, 0, flags);
  const status = statusOfResolutionFields(draft, 0, flags);
  if (status !== OK) return status;
  // The receiving server fills in both accounts of a post or void from its pending transfer, to
  // route it. If they are missing, no unit had that transfer.
  const isUnnamed =
    lacksAccounts(draft, 0) || (!isSerializable && isReservedId(draft, W.creditAccountId));
  return isUnnamed ? S.pending_transfer_not_found : OK;
}

/**
 * Tentatively books whichever sides of a linked transfer (in `state.draft`) are in this unit,
 * possibly none, and returns its status.
 */
function tryHere(
  state: LedgerState,
  members: ChainMembers,
  member: number,
  isFirstUnit: boolean,
): number {
  const { draft, ids } = state;
  if (touchesUnit(state, draft, 0)) {
    const status = resolves(draft, 0)
      ? tryResolveHere(state, members, member)
      : tryNewHere(state, members, member);
    if (status !== CREATED) return status;
  }
  if (!isFirstUnit || ids.locateResident(draft, W.id) !== IdStatus.none) return CREATED;
  // Store a placeholder, so that a later transfer of the chain with the same id is detected even if
  // no other unit sees both. It goes when the dry run is rolled back.
  const serial = ids.addRow(ids.hashOf(draft, W.id));
  const row = ids.rows.offsetOf(serial);
  copyRecord(draft, 0, ids.rows.wordsOf(serial), row);
  const words = ids.rows.wordsOf(serial);
  words.fill(0, row + TransferRowWord.previousDebit, row + TransferRowWord.rowTimestamp);
  words[row + TransferRowWord.rowTimestamp] = state.time.lo;
  words[row + TransferRowWord.rowTimestamp + 1] = state.time.hi;
  return CREATED;
}

function tryNewHere(state: LedgerState, members: ChainMembers, member: number): number {
  const { draft, unit } = state;
  const debitUnit = state.debitUnitOf(draft, 0);
  const otherUnit = debitUnit === unit ? state.creditUnitOf(draft, 0) : debitUnit;
  const isTested = hasChecked(state, members, otherUnit);
  const isAmountRight =
    !isBalancing(draft) || fixAmount(state, members, member, isTested && otherUnit !== unit);
  const clearing = chooseMemberClearing(state, draft, 0);
  members.clearings[member] = clearing;
  const hasOtherLedger = hasAny(members.flags[member]!, OpenFlag.otherLedger);
  const other = hasOtherLedger ? 'other ledger' : isTested ? 'tested' : 'untested';
  const status = tryMember(state, draft, 0, clearing, other);
  if (isAmountRight || status === InternalStatus.undecided) return status;
  if (status !== CREATED && rankOf(status, draft, 0, true) <= RuleRank.closed) return status;
  claimBalanced(state);
  return InternalStatus.amount_differs;
}

function tryResolveHere(
  state: LedgerState,
  { words, at, stride, event }: ChainMembers,
  member: number,
): number {
  state.outcome.takeTimestamp(state.draft, W.timestamp);
  return tryResolve(state, words, at + member * stride, event + member);
}
