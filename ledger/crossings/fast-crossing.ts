/**
 * The fast path for the three steps of a cross-unit transfer (prepare.ts). It takes transfers
 * without flags between two ordinary accounts, with amounts too small to overflow, which nearly all
 * are. Each function either does exactly what the general path would, or books nothing and returns
 * false.
 */

import { BLOCKED } from '../block.ts';
import { crossingKindOf, hasOpenFlag } from '../crossing-kind.ts';
import { hasFlag, timeoutOf } from '../fields.ts';
import { type AccountHandle, NO_ACCOUNT } from '../handle.ts';
import { IdStatus } from '../ids/id-status.ts';
import {
  AccountFlag,
  CrossingKind,
  OpenFlag,
  OpenRowWord,
  RowKind,
  RowKindFlag,
  TransferFlag,
  TransferWord,
} from '../layout.ts';
import { rowKindOn } from '../row-kind.ts';
import { mayBeInAnyUnit } from '../spread.ts';
import { accountHas, HotWord } from '../state/account-store.ts';
import type { Channel } from '../state/channels.ts';
import { EarmarkWord } from '../state/earmarks.ts';
import { mayOpen, openCrossing } from '../state/open-crossing.ts';
import type { LedgerState } from '../state/state.ts';
import { CREATED } from '../status.ts';
import { creditLimitStatus, debitLimitStatus, OK } from '../transfers/amount-rules.ts';
import { findClearing, isOnlyClearing } from '../transfers/clearing.ts';
import { fitsFastPath } from '../transfers/fast-transfer.ts';
import { addToBalance, bookRow } from '../transfers/posting.ts';
import { mustWait } from '../transfers/undecided.ts';
import { copy, isZero } from '../u128.ts';

// Local aliases: V8 compiles their fields to constants, but loads those of an import on each use.
const W = TransferWord;
const Hot = HotWord;
const E = EarmarkWord;
const CLOSED_OR_BLOCKED = AccountFlag.closed | BLOCKED;
/**
 * The transfer flags that rule out the fast path: all except the one for remittance information.
 */
const SPECIAL = ~TransferFlag.noted;

/**
 * Fast path of the prepare step of a cross-unit transfer: checks the debit account, reserves the
 * amount, and queues the transfer for the credit account's unit. Returns false if the general path
 * must handle it. `hash` is that of the transfer's id.
 */
export function tryFastPrepare(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  event: number,
  debit: AccountHandle,
  hash: number,
): boolean {
  if (!state.isSerializable || debit < 0 || !fitsFastPath(state, words, at)) return false;
  const { accounts, channels, ids } = state;
  const farUnit = state.ownerOf(words, at + W.creditAccountId);
  const channel = channels.find(farUnit);
  if (channel === undefined || isZero(words, at + W.creditAccountId)) return false;
  const clearing = fastClearing(state, channel, words, at, debit);
  if (clearing === NO_ACCOUNT || !mayOpen(state, farUnit)) return false;
  if (ids.locate(hash, words, at + W.id, event, state.ruleVersion) !== IdStatus.none) return false;
  const amount = at + W.amount;
  const page = accounts.pageOf(debit);
  const row = accounts.offsetOf(debit);
  if (debitLimitStatus(page, row, words, amount) !== OK) return false;
  state.prepares = true;
  const isBusy = (page[row + Hot.earmarks]! | state.dependencies) !== 0;
  if (isBusy && mustWait(state, 0, debit, NO_ACCOUNT, words, amount)) return false;

  const flags = state.wantsBalances ? OpenFlag.balances : 0;
  const slot = openCrossing(state, farUnit, CrossingKind.earmarked, flags, words, at, 0);
  const { pool } = channels;
  copy(words, amount, pool.pageOf(slot), pool.offsetOf(slot) + OpenRowWord.requested);
  pool.setAccounts(slot, debit, clearing);
  ids.addOpen(hash, slot);
  changeEarmarks(state, debit, clearing, 1, words, amount);
  state.outcome.debit = debit;
  return true;
}

/**
 * Fast path for committing the transfer at `at`, which another unit has prepared: books its credit
 * side, and records the decision. Returns false if the general path must handle it.
 */
export function tryFastDecide(
  state: LedgerState,
  channel: Channel,
  sequence: number,
  words: Uint32Array,
  at: number,
  event: number,
  credit: AccountHandle,
  hash: number,
): boolean {
  const { accounts, ids, outcome, time } = state;
  if (!state.isSerializable || credit < 0) return false;
  if (hasFlag(words, at, SPECIAL) || timeoutOf(words, at) !== 0) return false;
  if (sequence <= channel.forgottenThrough || channel.decided.find(sequence) >= 0) return false;
  const clearing = fastClearing(state, channel, words, at, credit);
  if (clearing === NO_ACCOUNT) return false;
  if (ids.locate(hash, words, at + W.id, event, state.ruleVersion) !== IdStatus.none) return false;
  const amount = at + W.amount;
  const page = accounts.pageOf(credit);
  const row = accounts.offsetOf(credit);
  if (creditLimitStatus(page, row, words, amount) !== OK) return false;
  state.prepares = false;
  const isBusy = (page[row + Hot.earmarks]! | state.dependencies) !== 0;
  if (isBusy && mustWait(state, 0, NO_ACCOUNT, credit, words, amount)) return false;

  addToBalance(state, clearing, Hot.debitsPosted, words, amount);
  addToBalance(state, credit, Hot.creditsPosted, words, amount);
  outcome.takeTimestamp(words, at + W.timestamp);
  const serial = ids.addRow(hash);
  bookRow(state, serial, words, at, clearing, credit, RowKind.creditSide, channel.otherUnit, time);
  outcome.reset(time.lo, time.hi);
  outcome.crossing(channel.otherUnit, sequence);
  outcome.credit = credit;
  const kind = CrossingKind.earmarked;
  state.channels.decide(channel, sequence, kind, CREATED, time.lo, time.hi, null);
  return true;
}

/**
 * Fast path of the last step of a cross-unit transfer: books the reserved debit, after the other
 * unit has booked the credit. Returns false if the general path must handle it. `hash` is that of
 * the transfer's id.
 */
export function tryFastComplete(
  state: LedgerState,
  channel: Channel,
  sequence: number,
  hash: number,
): boolean {
  const { channels, outcome } = state;
  const { pool } = channels;
  const slot = channels.findOpen(channel, sequence);
  if (slot < 0) return false;
  const words = pool.pageOf(slot);
  const row = pool.offsetOf(slot);
  const record = row + OpenRowWord.record;
  if (crossingKindOf(words, row) !== CrossingKind.earmarked) return false;
  if (hasOpenFlag(words, row, ~OpenFlag.dependent) || hasFlag(words, record, SPECIAL)) return false;

  const debit = pool.accountOf(slot, true);
  const clearing = pool.accountOf(slot, false);
  const amount = record + W.amount;
  changeEarmarks(state, debit, clearing, -1, words, amount);
  addToBalance(state, debit, Hot.debitsPosted, words, amount);
  addToBalance(state, clearing, Hot.creditsPosted, words, amount);
  outcome.crossing(channel.otherUnit, sequence);
  outcome.takeTimestamp(words, record + W.timestamp);
  const serial = state.ids.addRowOfOpen(hash, slot);
  const kind =
    rowKindOn(RowKind.debitSide, words[row + OpenRowWord.clearing]!) | RowKindFlag.chained;
  bookRow(state, serial, words, record, debit, clearing, kind, channel.otherUnit, state.time);
  channels.close(channel, sequence, slot);
  return true;
}

/**
 * Returns the clearing account for a cross-unit transfer on the fast path, or NO_ACCOUNT if it does
 * not qualify. The account `local` must be in the transfer's ledger, and neither closed, frozen nor
 * sharded. That ledger must have exactly one clearing account for the other unit, and amount and
 * balances must be below 2^96.
 */
function fastClearing(
  state: LedgerState,
  channel: Channel,
  words: Uint32Array,
  at: number,
  local: AccountHandle,
): AccountHandle {
  const { accounts } = state;
  const ledger = words[at + W.ledger]!;
  const page = accounts.pageOf(local);
  const row = accounts.offsetOf(local);
  const isOrdinary =
    page[row + Hot.ledger] === ledger &&
    !accountHas(page, row, CLOSED_OR_BLOCKED) &&
    !mayBeInAnyUnit(words, at + W.debitAccountId) &&
    !mayBeInAnyUnit(words, at + W.creditAccountId);
  if (!isOrdinary) return NO_ACCOUNT;
  if (channel.clearing < 0 || accounts.wordOf(channel.clearing, Hot.ledger) !== ledger) {
    channel.clearing = findClearing(state, ledger, channel.otherUnit, 0);
  }
  const { clearing } = channel;
  if (clearing < 0 || !isOnlyClearing(state, clearing)) return NO_ACCOUNT;
  const clearingPage = accounts.pageOf(clearing);
  const clearingRow = accounts.offsetOf(clearing);
  const sums = state.earmarks.words;
  const slot = clearingPage[clearingRow + Hot.earmarks]!;
  const high =
    words[at + W.amount + 3]! |
    highWords(page, row) |
    highWords(clearingPage, clearingRow) |
    (sums[slot + E.lowersDebitHeadroom + 3]! | sums[slot + E.lowersDebitHeadroom + 4]!) |
    (sums[slot + E.lowersCreditHeadroom + 3]! | sums[slot + E.lowersCreditHeadroom + 4]!);
  return high === 0 ? clearing : NO_ACCOUNT;
}

function highWords(page: Uint32Array, row: number): number {
  return (
    page[row + Hot.debitsPending + 3]! |
    page[row + Hot.debitsPosted + 3]! |
    page[row + Hot.creditsPending + 3]! |
    page[row + Hot.creditsPosted + 3]!
  );
}

/**
 * Reserves (`sign` 1) or frees (-1) the amount of an in-flight cross-unit transfer on its debit and
 * clearing accounts. A fast path, which must match what transfers/earmark.ts computes.
 */
function changeEarmarks(
  { earmarks, timeouts }: LedgerState,
  debit: AccountHandle,
  clearing: AccountHandle,
  sign: 1 | -1,
  words: Uint32Array,
  amount: number,
): void {
  const local = earmarks.take(debit);
  const other = earmarks.take(clearing);
  const counts = earmarks.words;
  counts[local + E.sides]! += sign;
  counts[local + E.newSides]! += sign;
  counts[other + E.sides]! += sign;
  counts[other + E.newSides]! += sign;
  earmarks.move(local + E.lowersDebitHeadroom, sign, words, amount);
  earmarks.move(local + E.raisesCreditHeadroom, sign, words, amount);
  earmarks.move(other + E.lowersCreditHeadroom, sign, words, amount);
  if (sign === 1) return;
  earmarks.release(debit);
  earmarks.release(clearing);
  timeouts.resumeOn(debit);
}
