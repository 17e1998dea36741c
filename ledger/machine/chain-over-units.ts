import { claimAccount } from '../accounts/account-member.ts';
import { amountToTell } from '../crossings/chain-amount.ts';
import { touches } from '../crossings/chain-member.ts';
import { NO_UNIT, nextUnit } from '../crossings/chain-route.ts';
import { type Members, sequenceOf } from '../crossings/members.ts';
import { recordDecision } from '../crossings/record-decision.ts';
import { describeResolution } from '../crossings/resolve-in-chain.ts';
import { doubtedMember, doubtedStatus, isDoubt } from '../doubt.ts';
import { clearFlags, hasAny } from '../fields.ts';
import type { OpenPlace } from '../handle.ts';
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
import { balances, resolves } from '../row-kind.ts';
import { type Channel, DecidedWord } from '../state/channels.ts';
import { beginEvent, endEvent } from '../state/event.ts';
import { openCrossing } from '../state/open-crossing.ts';
import type { ResultWriter } from '../state/results.ts';
import type { LedgerState } from '../state/state.ts';
import {
  CREATED,
  InternalStatus,
  isRepeated,
  LINKED_EVENT_FAILED,
  TransferStatus,
} from '../status.ts';
import { markFailedIfTransient } from '../transfers/amount-rules.ts';
import { earmark } from '../transfers/earmark.ts';
import { copy } from '../u128.ts';
import { copyU64, readSafeU64, writeSafeU64 } from '../words.ts';
import { type Failure, tryChain } from './try-chain.ts';

const W = TransferWord;

/**
 * Runs this unit's step of a linked chain that spans units, a two-phase commit along a route. Each
 * unit checks its own accounts in a dry run, earmarks (reserves) what the chain will move, and
 * forwards it. The last unit books it, or any unit refuses it. That decision travels back, and each
 * unit books or drops its earmarks. So an abort never reaches a unit before its prepare, and nobody
 * can see or spend what may still fail.
 *
 * `requester` is the channel to the previous unit, or null if this is the first.
 */
export function prepareChain(
  state: LedgerState,
  members: Members,
  asking: Channel | null,
  results: ResultWriter,
): void {
  const { chain, outcome, time } = state;
  const { lo, hi } = time;
  const { kind, words, count } = members;
  const next = nextUnit(state, members);
  invariant(next !== state.unit, 'the route of a chain stays in its unit');
  state.ticket = members.ticket;
  chain.begin(state, results);
  const failure = tryChain(state, members, asking === null, next);
  const opens = failure === null && next !== NO_UNIT;
  if (failure !== null || opens) chain.undo(state);
  else invariant(members.doubt === 0, 'a doomed chain is booked');
  chain.end();
  time.set(lo, hi);
  const isDeferred = asking === null && failure !== null && isRepeated(failure.status);
  for (let i = 0, at = members.at; i < count; i += 1, at += members.stride) {
    beginEvent(state);
    const status = opens
      ? openMember(state, members, i, next, asking)
      : outcomeOf(state, members, i, failure);
    if (asking !== null && !opens) {
      const sequence = sequenceOf(members, i);
      outcome.reset(time.lo, time.hi);
      outcome.crossing(asking.otherUnit, sequence);
      const told = amountToTell(kind, status, words, at, members.amounts, i * 4);
      recordDecision(state, asking, sequence, kind, status, told);
    }
    if (kind === CrossingKind.chain && state.isSerializable) {
      if (isDeferred) state.deferred.add(state, words, at);
      if (failure !== null) tellGuess(state, members, i, failure);
      else if (count === 1 && !opens)
        outcome.credit = state.accounts.find(words, at + W.creditAccountId);
    }
    endEvent(state, status, results);
  }
}

/**
 * Puts a balancing member's amount, as computed here, into the result of a failed multi-unit chain.
 * The gateway retries with it as its guess.
 */
function tellGuess(state: LedgerState, members: Members, member: number, failure: Failure): void {
  const { status } = failure;
  const learns = status === InternalStatus.amount_differs || status === InternalStatus.refusal_gone;
  if (!learns && !isDoubt(status)) return;
  // An amount would overlay the existing transfer's timestamp, which this result must keep.
  const exists = isDoubt(status) && doubtedStatus(status) === TransferStatus.exists;
  if (exists && member === failure.member) return;
  if (!balances(members.words, members.at + member * members.stride)) return;
  state.outcome.amount = members.amounts.subarray(member * 4, member * 4 + 4);
}

/**
 * Handles a linked chain that the previous unit on its route has forwarded. Idempotent: a repeat
 * gets the recorded answer, or `crossing_opened` while this unit still waits for the next one.
 */
export function decideChain(
  state: LedgerState,
  channel: Channel,
  members: Members,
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
      : repeat(state, channel, sequenceOf(members, i));
    endEvent(state, status, results);
  }
}

function repeat({ channels, outcome }: LedgerState, channel: Channel, sequence: number): number {
  const at = channel.decided.find(sequence);
  const { words } = channel.decided;
  const status = words[at + DecidedWord.status]!;
  if (status === InternalStatus.crossing_opened) {
    const place = words[at + DecidedWord.timestamp]! as OpenPlace;
    const page = channels.pool.pageOf(place);
    const row = channels.pool.offsetOf(place);
    const own = readSafeU64(page, row + OpenRowWord.sequence);
    outcome.crossing(page[row + OpenRowWord.farUnit]!, own);
  } else outcome.takeTimestamp(words, at + DecidedWord.timestamp);
  return status;
}

/**
 * Returns the status of one member of a multi-unit chain that ends in this unit, and records its id
 * as failed after a transient refusal. `failure` is null if the chain was booked.
 */
function outcomeOf(
  state: LedgerState,
  { kind, words, at, stride }: Members,
  member: number,
  failure: Failure | null,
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
 * Opens the crossing that forwards a chain member to the unit `next`, and earmarks (reserves) what
 * the member moves here.
 */
function openMember(
  state: LedgerState,
  members: Members,
  member: number,
  next: number,
  asking: Channel | null,
): number {
  const { pool } = state.channels;
  const { kind, words, stride, doubt } = members;
  const at = members.at + member * stride;
  let flags = members.flags[member]!;
  if (doubt !== 0) flags |= OpenFlag.doomed;
  if (doubt !== 0 && member > doubtedMember(doubt)) flags |= OpenFlag.noMoney | OpenFlag.noId;
  state.earlier = members.earlier[member]!;
  const place = openCrossing(state, next, kind, flags, words, at, members.clearings[member]!);
  const page = pool.pageOf(place);
  const row = pool.offsetOf(place);
  const record = row + OpenRowWord.record;
  page[row + OPEN_ROW_WORDS + HintWord.doubt] = doubt;
  if (asking !== null) {
    copyU64(words, at + W.timestamp, page, record + W.timestamp);
    page[row + OpenRowWord.askedBy] = asking.otherUnit;
    writeSafeU64(page, row + OpenRowWord.askedSequence, sequenceOf(members, member));
    state.channels.decideLater(asking, sequenceOf(members, member), place);
  }
  if (kind === CrossingKind.account) {
    claimAccount(state, place);
    return InternalStatus.crossing_opened;
  }
  // The next unit finds the chain's end by this flag, so clear it even if the client left the chain
  // open.
  if (member === members.count - 1) clearFlags(page, record, TransferFlag.linked);
  if (balances(words, at)) {
    copy(members.amounts, member * 4, page, record + W.amount);
    copy(members.requested, member * 4, page, row + OpenRowWord.requested);
  }
  const isHere = touches(state, words, at) && !hasAny(flags, OpenFlag.noMoney);
  if (isHere && resolves(words, at)) describeResolution(state, place, members.event + member);
  if (isHere && hasAny(flags, OpenFlag.otherLedger)) {
    const isDebit = state.debitUnitOf(words, at) === state.unit;
    const own = state.accounts.find(words, at + (isDebit ? W.debitAccountId : W.creditAccountId));
    page[record + W.ledger] = state.accounts.ledgerOf(own);
  }
  earmark(state, place);
  return InternalStatus.crossing_opened;
}
