import { claimAccount } from '../accounts/account-member.ts';
import { amountToReport } from '../crossings/chain-amount.ts';
import { touchesUnit } from '../crossings/chain-member.ts';
import { NO_UNIT, nextUnit } from '../crossings/chain-route.ts';
import { type ChainMembers, sequenceOf } from '../crossings/members.ts';
import { recordDecision } from '../crossings/record-decision.ts';
import { describeResolution } from '../crossings/resolve-in-chain.ts';
import { clearFlags, hasAny } from '../fields.ts';
import type { OpenSlot } from '../handle.ts';
import { invariant } from '../invariant.ts';
import {
  CrossingKind,
  HintWord,
  OPEN_ROW_WORDS,
  OpenFlag,
  OpenRowWord,
  TransferFlag,
  TransferWord,
} from '../layout.ts';
import { isProvisional, refusedMember, refusedStatus } from '../provisional-refusal.ts';
import { isBalancing, resolves } from '../row-kind.ts';
import { type Channel, DecidedWord } from '../state/channels.ts';
import { beginEvent, endEvent } from '../state/event.ts';
import { openCrossing } from '../state/open-crossing.ts';
import type { ResultWriter } from '../state/results.ts';
import type { LedgerState } from '../state/state.ts';
import {
  CREATED,
  InternalStatus,
  LINKED_EVENT_FAILED,
  needsRetry,
  TransferStatus,
} from '../status.ts';
import { markFailedIfTransient } from '../transfers/amount-rules.ts';
import { addEarmark } from '../transfers/earmark.ts';
import { copy } from '../u128.ts';
import { copyU64, readSafeU64, writeSafeU64 } from '../words.ts';
import { type ChainFailure, tryChain } from './try-chain.ts';

const W = TransferWord;

/**
 * Runs this unit's step of the two-phase commit of a linked chain that spans units. The chain
 * visits its units in turn. Each checks its own accounts in a dry run, reserves what the chain will
 * move, and forwards it. The last unit books it, or any unit refuses it. That decision travels
 * back, and each unit books or frees what it reserved. So an abort never reaches a unit before its
 * prepare, and nobody can see or spend what may still fail.
 *
 * `requester` is the connection state for the previous unit, or null if this is the first.
 */
export function prepareChain(
  state: LedgerState,
  members: ChainMembers,
  requester: Channel | null,
  results: ResultWriter,
): void {
  const { chain, outcome, time } = state;
  const { lo, hi } = time;
  const { kind, words, count } = members;
  const next = nextUnit(state, members);
  invariant(next !== state.unit, 'the next unit of a chain is the current one');
  state.ticket = members.ticket;
  chain.begin(state, results);
  const failure = tryChain(state, members, requester === null, next);
  const opens = failure === null && next !== NO_UNIT;
  if (failure !== null || opens) chain.undo(state);
  else invariant(members.provisional === 0, 'a confirming attempt is booked');
  chain.end();
  time.set(lo, hi);
  const isDeferred = requester === null && failure !== null && needsRetry(failure.status);
  for (let i = 0, at = members.at; i < count; i += 1, at += members.stride) {
    beginEvent(state);
    const status = opens
      ? openMember(state, members, i, next, requester)
      : outcomeOf(state, members, i, failure);
    if (requester !== null && !opens) {
      const sequence = sequenceOf(members, i);
      outcome.reset(time.lo, time.hi);
      outcome.crossing(requester.otherUnit, sequence);
      const reported = amountToReport(kind, status, words, at, members.amounts, i * 4);
      recordDecision(state, requester, sequence, kind, status, reported);
    }
    if (kind === CrossingKind.chain && state.isSerializable) {
      if (isDeferred) state.deferred.add(state, words, at);
      if (failure !== null) reportGuess(state, members, i, failure);
      else if (count === 1 && !opens)
        outcome.credit = state.accounts.find(words, at + W.creditAccountId);
    }
    endEvent(state, status, results);
  }
}

/**
 * A linked chain across units (shards) must guess the amount of a transfer that is capped at
 * another unit's balance. If the chain has failed and will be sent again, this puts the amount
 * computed here for transfer number `member` into its result, as the next guess.
 */
function reportGuess(
  state: LedgerState,
  members: ChainMembers,
  member: number,
  failure: ChainFailure,
): void {
  const { status } = failure;
  const learns = status === InternalStatus.amount_differs || status === InternalStatus.refusal_gone;
  if (!learns && !isProvisional(status)) return;
  // The amount shares its words in the result with the timestamp, which a duplicate (`exists`) must
  // report.
  const exists = isProvisional(status) && refusedStatus(status) === TransferStatus.exists;
  if (exists && member === failure.member) return;
  if (!isBalancing(members.words, members.at + member * members.stride)) return;
  state.outcome.amount = members.amounts.subarray(member * 4, member * 4 + 4);
}

/**
 * Handles a linked chain that another unit has prepared and forwarded: books it, refuses it, or
 * prepares it and forwards it further. Idempotent: a repeat gets the recorded answer, or
 * `crossing_opened` while this unit still waits for the next one.
 */
export function decideChain(
  state: LedgerState,
  channel: Channel,
  members: ChainMembers,
  results: ResultWriter,
): void {
  const first = sequenceOf(members, 0);
  const isForgotten = first <= channel.forgottenThrough;
  if (!isForgotten && channel.decided.find(first) < 0) {
    state.isImport = false;
    prepareChain(state, members, channel, results);
    return;
  }
  for (let i = 0; i < members.count; i += 1) {
    beginEvent(state);
    state.outcome.crossing(channel.otherUnit, sequenceOf(members, i));
    const status = isForgotten
      ? InternalStatus.decision_forgotten
      : repeatDecision(state, channel, sequenceOf(members, i));
    endEvent(state, status, results);
  }
}

function repeatDecision(
  { channels, outcome }: LedgerState,
  channel: Channel,
  sequence: number,
): number {
  const at = channel.decided.find(sequence);
  const { words } = channel.decided;
  const status = words[at + DecidedWord.status]!;
  if (status === InternalStatus.crossing_opened) {
    const slot = words[at + DecidedWord.timestamp]! as OpenSlot;
    const page = channels.pool.pageOf(slot);
    const row = channels.pool.offsetOf(slot);
    const own = readSafeU64(page, row + OpenRowWord.sequence);
    outcome.crossing(page[row + OpenRowWord.farUnit]!, own);
  } else outcome.takeTimestamp(words, at + DecidedWord.timestamp);
  return status;
}

/**
 * Returns the status of transfer or account number `member` of a linked chain that has ended in
 * this unit. `failure` is the chain's first failure, or null if it was booked. After a transient
 * refusal, such as insufficient funds, also records the transfer's id as failed.
 */
function outcomeOf(
  state: LedgerState,
  { kind, words, at, stride }: ChainMembers,
  member: number,
  failure: ChainFailure | null,
): number {
  if (failure === null) return CREATED;
  const isOwn = member === failure.member;
  if (!isOwn) return LINKED_EVENT_FAILED;
  if (kind === CrossingKind.chain)
    markFailedIfTransient(state, failure.status, words, at + member * stride);
  state.outcome.reset(failure.timestampLo, failure.timestampHi);
  return failure.status;
}

/**
 * Prepares item `member` of a linked chain that spans units: locks its id, reserves what it moves
 * in this unit, and queues it for the unit `next`.
 */
function openMember(
  state: LedgerState,
  members: ChainMembers,
  member: number,
  next: number,
  requester: Channel | null,
): number {
  const { pool } = state.channels;
  const { kind, words, stride, provisional } = members;
  const at = members.at + member * stride;
  let flags = members.flags[member]!;
  if (provisional !== 0) flags |= OpenFlag.confirming;
  if (provisional !== 0 && member > refusedMember(provisional))
    flags |= OpenFlag.noMoney | OpenFlag.noId;
  state.dependencies = members.dependencies[member]!;
  const slot = openCrossing(state, next, kind, flags, words, at, members.clearings[member]!);
  const page = pool.pageOf(slot);
  const row = pool.offsetOf(slot);
  const record = row + OpenRowWord.record;
  page[row + OPEN_ROW_WORDS + HintWord.provisional] = provisional;
  if (requester !== null) {
    copyU64(words, at + W.timestamp, page, record + W.timestamp);
    page[row + OpenRowWord.requester] = requester.otherUnit;
    writeSafeU64(page, row + OpenRowWord.requesterSequence, sequenceOf(members, member));
    state.channels.decideLater(requester, sequenceOf(members, member), slot);
  }
  if (kind === CrossingKind.account) {
    claimAccount(state, slot);
    return InternalStatus.crossing_opened;
  }
  // The next unit finds the chain's end by the flag `linked`, so clear it on the last transfer even
  // if the client wrongly set it.
  if (member === members.count - 1) clearFlags(page, record, TransferFlag.linked);
  if (isBalancing(words, at)) {
    copy(members.amounts, member * 4, page, record + W.amount);
    copy(members.requested, member * 4, page, row + OpenRowWord.requested);
  }
  const isHere = touchesUnit(state, words, at) && !hasAny(flags, OpenFlag.noMoney);
  if (isHere && resolves(words, at)) describeResolution(state, slot, members.event + member);
  if (isHere && hasAny(flags, OpenFlag.otherLedger)) {
    const isDebit = state.debitUnitOf(words, at) === state.unit;
    const own = state.accounts.find(words, at + (isDebit ? W.debitAccountId : W.creditAccountId));
    page[record + W.ledger] = state.accounts.ledgerOf(own);
  }
  addEarmark(state, slot);
  return InternalStatus.crossing_opened;
}
