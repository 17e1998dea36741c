import { settleAccount } from '../accounts/account-member.ts';
import { crossingKindOf, hasOpenFlag, isNewTransfer } from '../crossing-kind.ts';
import { flagsOf, hasAny } from '../fields.ts';
import type { OpenSlot } from '../handle.ts';
import { invariant } from '../invariant.ts';
import {
  CrossingKind,
  OpenFlag,
  OpenRowWord,
  RowKind,
  RowKindFlag,
  TransferFlag,
  TransferWord,
} from '../layout.ts';
import { balancesBoth, isEarmarked, rowKindOn, startsAtCredit } from '../row-kind.ts';
import { HotWord } from '../state/account-store.ts';
import type { Channel } from '../state/channels.ts';
import { dropNote } from '../state/notes.ts';
import type { LedgerState } from '../state/state.ts';
import { CREATED, InternalStatus, isRefusal } from '../status.ts';
import { markFailedIfTransient } from '../transfers/amount-rules.ts';
import { accountOfSide, removeEarmark } from '../transfers/earmark.ts';
import {
  addToBalance,
  bookTransfer,
  bookWithoutId,
  recordPendingSide,
  recordRequested,
  setClosed,
  takeFromBalance,
} from '../transfers/posting.ts';
import { copy, equal, greater } from '../u128.ts';
import { copyRecord, readSafeU64 } from '../words.ts';
import { amountToReport } from './chain-amount.ts';
import { settleMember } from './chain-member.ts';
import { bookSide } from './decide.ts';
import { recordDecision } from './record-decision.ts';

const W = TransferWord;
const F = TransferFlag;

/**
 * The last step of the two-phase commit, in the unit that prepared a cross-unit transfer: books it
 * or frees its reserved amount, as the other unit has decided (`farStatus`). Idempotent: a repeat
 * returns `already_complete`.
 *
 * The result has the timestamp at which the transfer was prepared. An expiry, or an imported post
 * or void, is booked here already, and is only marked as finished. `amount` is what the other unit
 * booked of a transfer that is capped at both accounts' balances.
 */
export function completeCrossing(
  state: LedgerState,
  channel: Channel,
  sequence: number,
  farStatus: number,
  amount: Uint32Array | null,
  event: number,
): number {
  const { channels, outcome } = state;
  invariant(!state.chain.open, 'a crossing is completed inside an undoable chain');
  outcome.crossing(channel.otherUnit, sequence);
  const slot = channels.findOpen(channel, sequence);
  if (slot < 0) return InternalStatus.already_complete;
  const words = channels.pool.pageOf(slot);
  const row = channels.pool.offsetOf(slot);
  const record = row + OpenRowWord.record;
  invariant(words[row + OpenRowWord.farUnit] === channel.otherUnit, 'a crossing changed channel');
  invariant(
    readSafeU64(words, row + OpenRowWord.sequence) === sequence,
    'a crossing has a wrong sequence',
  );
  outcome.takeTimestamp(words, record + W.timestamp);
  const kind = crossingKindOf(words, row);
  if (kind === CrossingKind.account) settleAccount(state, slot, farStatus);
  else removeEarmark(state, slot);
  if (kind === CrossingKind.chain) settleMember(state, slot, farStatus, event);
  else if (isNewTransfer(kind)) settleTransfer(state, slot, farStatus, amount);
  else if (kind !== CrossingKind.account) {
    invariant(farStatus === CREATED, 'the far unit refused a committed crossing');
  }
  if (farStatus === CREATED && hasOpenFlag(words, row, OpenFlag.balances)) {
    const isCredit = isNewTransfer(kind) && startsAtCredit(words, record);
    if (isCredit) outcome.credit = state.accounts.find(words, record + W.creditAccountId);
    else outcome.debit = state.accounts.find(words, record + W.debitAccountId);
  }
  if (farStatus !== CREATED) dropNote(state, words, row);
  const requester = words[row + OpenRowWord.requester]!;
  if (requester !== 0) {
    const theirSequence = readSafeU64(words, row + OpenRowWord.requesterSequence);
    const reported = amountToReport(kind, farStatus, words, record, words, record + W.amount);
    recordDecision(state, channels.get(requester), theirSequence, kind, farStatus, reported);
  }
  channels.close(channel, sequence, slot);
  return farStatus;
}

function settleTransfer(
  state: LedgerState,
  slot: OpenSlot,
  decided: number,
  amount: Uint32Array | null,
): void {
  const words = state.channels.pool.pageOf(slot);
  const row = state.channels.pool.offsetOf(slot);
  const isGivenUp = decided === InternalStatus.wrong_unit || decided === InternalStatus.gives_way;
  const decides = decided === CREATED || isRefusal(decided) || isGivenUp;
  invariant(decides, 'a crossing was completed with a status that is not final');
  if (crossingKindOf(words, row) === CrossingKind.transfer)
    settleReservation(state, words, row, decided);
  else if (decided === CREATED) bookEarmarked(state, slot, amount);
  markFailedIfTransient(state, decided, words, row + OpenRowWord.record);
}

function bookEarmarked(state: LedgerState, slot: OpenSlot, amount: Uint32Array | null): void {
  const { draft, ids } = state;
  const { pool } = state.channels;
  const words = pool.pageOf(slot);
  const row = pool.offsetOf(slot);
  const record = row + OpenRowWord.record;
  copyRecord(words, record, draft, 0);
  if (balancesBoth(draft)) {
    invariant(amount !== null, 'the booked amount was not reported');
    invariant(!greater(amount, 0, draft, W.amount), 'more was booked than earmarked');
    copy(amount, 0, draft, W.amount);
  }
  const isDebit = !startsAtCredit(draft);
  const local = pool.accountOf(slot, isDebit);
  const clearing = pool.accountOf(slot, !isDebit);
  const farUnit = words[row + OpenRowWord.farUnit]!;
  const kindFlags = isEarmarked(draft) ? 0 : RowKindFlag.chained;
  bookSide(state, farUnit, clearing, draft, 0, ids.hashOf(draft, W.id), local, isDebit, kindFlags);
  if (!equal(draft, W.amount, words, row + OpenRowWord.requested)) {
    recordRequested(state, words, row + OpenRowWord.requested);
  }
}

/**
 * Commits or aborts a cross-unit transfer whose amount was booked as pending when it was prepared,
 * as only old rules do. Posts the amount or releases it. If the transfer itself is a pending one
 * and commits, the amount stays pending.
 */
function settleReservation(
  state: LedgerState,
  words: Uint32Array,
  row: number,
  decided: number,
): void {
  const record = row + OpenRowWord.record;
  const otherUnit = words[row + OpenRowWord.farUnit]!;
  const clearing = words[row + OpenRowWord.clearing]!;
  const isCredit = startsAtCredit(words, record);
  const debit = accountOfSide(state, words, record, true, clearing);
  const credit = accountOfSide(state, words, record, false, clearing);
  const amount = record + W.amount;
  const flags = flagsOf(words, record);
  const isPending = decided === CREATED && hasAny(flags, F.pending);
  if (!isPending) {
    takeFromBalance(state, debit, HotWord.debitsPending, words, amount);
    takeFromBalance(state, credit, HotWord.creditsPending, words, amount);
  }
  if (decided !== CREATED) {
    const closes = hasAny(flags, isCredit ? F.closingCredit : F.closingDebit);
    if (closes) setClosed(state, isCredit ? credit : debit, false);
    const released = rowKindOn(RowKind.release, clearing);
    bookWithoutId(state, words, record, debit, credit, released, otherUnit);
    return;
  }
  if (!isPending) {
    addToBalance(state, debit, HotWord.debitsPosted, words, amount);
    addToBalance(state, credit, HotWord.creditsPosted, words, amount);
  }
  const hash = state.ids.hashOf(words, record + W.id);
  const kind = rowKindOn(isCredit ? RowKind.creditSide : RowKind.debitSide, clearing);
  bookTransfer(state, words, record, hash, debit, credit, kind, otherUnit, state.time);
  if (isPending) recordPendingSide(state, words, record, !isCredit);
}
