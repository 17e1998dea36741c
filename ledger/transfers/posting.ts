// Changes balances and stores transfers, after all rules have passed. Stored transfers (rows)
// ascend strictly by booking time, and each links to the previous one of both its accounts.

import { flagsOf, hasAny, packHalves, timeoutOf } from '../fields.ts';
import type { AccountHandle } from '../handle.ts';
import {
  AccountFlag,
  BALANCES_WORDS,
  HISTORY_EVERY,
  HISTORY_ROW_WORDS,
  HistoryRowWord,
  PENDING_ROW_WORDS,
  PendingRowWord,
  PendingState,
  RequestedRowWord,
  RowKind,
  TotalRowWord,
  TransferFlag,
  TransferRowWord,
  TransferWord,
} from '../layout.ts';
import { rowKindOf } from '../row-kind.ts';
import { accountFlagsAt, accountHas, HotWord, setAccountFlags } from '../state/account-store.ts';
import { EarmarkWord } from '../state/earmarks.ts';
import type { EventTime } from '../state/event-time.ts';
import type { LedgerState } from '../state/state.ts';
import { addWithSum, copy, subtract, takeFromSum } from '../u128.ts';
import { clearWords, copyRecord, copyWords } from '../words.ts';

// Local aliases: V8 compiles their fields to constants, but loads those of an import on each use.
const W = TransferWord;
const Hot = HotWord;
const Row = TransferRowWord;
const F = TransferFlag;

/**
 * Maps the offset of one of an account's 4 balances (`column`) to the offset of its sum in a row of
 * running totals. Sums have 5 words, and balances 4.
 */
function sumOf(column: number): number {
  return TotalRowWord.debitsPending + ((column - Hot.debitsPending) >>> 2) * 5;
}

/**
 * Adds an amount to one of an account's 4 balances, whose word offset is `column`. Also updates the
 * trial balance's running total, and the hash that replicas compare.
 */
export function addToBalance(
  state: LedgerState,
  handle: AccountHandle,
  column: number,
  amount: Uint32Array,
  amountAt: number,
): void {
  const page = state.accounts.pageOf(handle);
  const row = state.accounts.offsetOf(handle);
  const at = row + column;
  const sum = page[row + Hot.total]! + sumOf(column);
  addWithSum(page, at, state.accounts.totals.words, sum, amount, amountAt);
  state.digest.balance(page, at);
}

/**
 * Subtracts an amount from one of an account's 4 balances, whose word offset is `column`. Also
 * updates the trial balance's running total, and the hash that replicas compare.
 */
export function takeFromBalance(
  state: LedgerState,
  handle: AccountHandle,
  column: number,
  amount: Uint32Array,
  amountAt: number,
): void {
  const page = state.accounts.pageOf(handle);
  const row = state.accounts.offsetOf(handle);
  const at = row + column;
  subtract(page, at, amount, amountAt);
  const sum = page[row + Hot.total]! + sumOf(column);
  takeFromSum(state.accounts.totals.words, sum, amount, amountAt);
  state.digest.balance(page, at);
}

/**
 * Books the new transfer at `at` on both accounts: adds its amount to their pending or posted
 * balances, and closes the accounts that its flags name. A clearing account is never closed.
 */
export function applyToAccounts(
  state: LedgerState,
  record: Uint32Array,
  at: number,
  debit: AccountHandle,
  credit: AccountHandle,
): void {
  const { accounts } = state;
  const flags = flagsOf(record, at);
  const isPending = hasAny(flags, F.pending);
  const { debitsPending, debitsPosted, creditsPending, creditsPosted } = Hot;
  addToBalance(state, debit, isPending ? debitsPending : debitsPosted, record, at + W.amount);
  addToBalance(state, credit, isPending ? creditsPending : creditsPosted, record, at + W.amount);
  if (hasAny(flags, F.closingDebit) && !accounts.isClearing(debit)) setClosed(state, debit, true);
  if (hasAny(flags, F.closingCredit) && !accounts.isClearing(credit)) {
    setClosed(state, credit, true);
  }
}

export function setClosed(state: LedgerState, handle: AccountHandle, closed: boolean): void {
  const page = state.accounts.pageOf(handle);
  const row = state.accounts.offsetOf(handle);
  const others = accountFlagsAt(page, row) & ~AccountFlag.closed;
  setAccountFlags(page, row, closed ? others | AccountFlag.closed : others);
  const word = page[row + Hot.codeAndFlags]!;
  // Old rules set the top bit of this word while an in-flight transfer had an amount reserved on
  // the account. Replaying their log must give the same hash.
  const isMarked = !state.isSerializable && state.earmarks.count(handle, EarmarkWord.newSides) > 0;
  state.digest.mix(isMarked ? word | (1 << 31) : word);
}

/**
 * Stores a transfer with a new id, indexes it by the id's `hash`, and links it into both accounts'
 * histories. Call it after the balances are updated. The transfer gets the timestamp in
 * `state.outcome`, and `time` is its booking time in this unit.
 */
export function bookTransfer(
  state: LedgerState,
  record: Uint32Array,
  recordAt: number,
  hash: number,
  debit: AccountHandle,
  credit: AccountHandle,
  kind: number,
  otherUnit: number,
  time: EventTime,
): void {
  const serial = state.ids.addRow(hash);
  bookRow(state, serial, record, recordAt, debit, credit, kind, otherUnit, time);
}

/**
 * Stores a change of balances that no look-up by id may find: an expiry, an amount held or released
 * for an in-flight transfer, or the credit side of a cross-unit post or void. Returns the new row's
 * index in memory.
 */
export function bookWithoutId(
  state: LedgerState,
  record: Uint32Array,
  recordAt: number,
  debit: AccountHandle,
  credit: AccountHandle,
  kind: number,
  otherUnit: number,
  time = state.time,
): number {
  const serial = state.ids.rows.append();
  bookRow(state, serial, record, recordAt, debit, credit, kind, otherUnit, time);
  return serial;
}

/**
 * Returns the booking time under which to store the transfer being applied: normally the current
 * time. An import gets the timestamp that the client gave (in `state.outcome`). Booking times must
 * ascend, so if newer transfers were booked while it waited for another unit, it gets the next
 * timestamp after them.
 */
export function rowTime(state: LedgerState, isImport: boolean): EventTime {
  const { importTime, outcome, time } = state;
  if (!isImport) return time;
  importTime.set(state.lastRowLo, state.lastRowHi);
  importTime.next();
  if (!importTime.isAfter(outcome.timestampLo, outcome.timestampHi)) {
    importTime.set(outcome.timestampLo, outcome.timestampHi);
  }
  // Never use a time in the future: the originating unit's clock may be ahead.
  return time.isAfter(importTime.lo, importTime.hi) ? importTime : time;
}

/**
 * Stores a transfer in row number `serial`, which the caller has allocated, and links it into both
 * accounts' histories. The transfer gets the timestamp in `state.outcome`, and `time` is its
 * booking time in this unit.
 */
export function bookRow(
  state: LedgerState,
  serial: number,
  record: Uint32Array,
  recordAt: number,
  debit: AccountHandle,
  credit: AccountHandle,
  kind: number,
  otherUnit: number,
  time: EventTime,
): void {
  const { accounts, ids, outcome } = state;
  const rows = ids.rows.wordsOf(serial);
  const row = ids.rows.offsetOf(serial);
  copyRecord(record, recordAt, rows, row);
  rows[row + W.timestamp] = outcome.timestampLo;
  rows[row + W.timestamp + 1] = outcome.timestampHi;
  rows[row + Row.kind] = packHalves(kind, otherUnit);
  rows[row + Row.crc] = 0;
  rows[row + Row.rowTimestamp] = time.lo;
  rows[row + Row.rowTimestamp + 1] = time.hi;
  const debitPage = accounts.pageOf(debit);
  const debitAt = accounts.offsetOf(debit);
  link(debitPage, debitAt, rows, row + Row.previousDebit, time);
  recordChange(state, debit, debitPage, debitAt, time);
  const creditPage = accounts.pageOf(credit);
  const creditAt = accounts.offsetOf(credit);
  link(creditPage, creditAt, rows, row + Row.previousCredit, time);
  recordChange(state, credit, creditPage, creditAt, time);
  state.lastRowLo = time.lo;
  state.lastRowHi = time.hi;
}

/**
 * Makes a new row the head of an account's linked list of transfers. `previousAt` is where the row
 * stores its link to the old head.
 */
function link(
  page: Uint32Array,
  account: number,
  rows: Uint32Array,
  previousAt: number,
  time: EventTime,
): void {
  const latest = account + Hot.latestTransfer;
  rows[previousAt] = page[latest]!;
  rows[previousAt + 1] = page[latest + 1]!;
  page[latest] = time.lo;
  page[latest + 1] = time.hi;
  // The count wraps around at 2^32. That is a multiple of HISTORY_EVERY, so the periodic saving of
  // balances is not disturbed.
  page[account + Hot.transferCount]! += 1;
}

/**
 * After a transfer, marks the account as dirty, and saves its balances for queries of the past:
 * after every HISTORY_EVERY-th transfer, or after each if it has the flag `history`.
 */
function recordChange(
  state: LedgerState,
  handle: AccountHandle,
  page: Uint32Array,
  account: number,
  time: EventTime,
): void {
  if (page[account + Hot.changed] === 0) state.accounts.markChanged(handle);
  const isNth = (page[account + Hot.transferCount]! & (HISTORY_EVERY - 1)) === 0;
  const isRecorded = accountHas(page, account, AccountFlag.history);
  if (isNth || isRecorded) addHistory(state, handle, page, account, time);
}

export function addHistory(
  state: LedgerState,
  handle: AccountHandle,
  page: Uint32Array,
  row: number,
  time: EventTime,
): void {
  const at = state.history.addRow(HISTORY_ROW_WORDS);
  const { words } = state.history;
  words[at + HistoryRowWord.handle] = handle;
  words[at + HistoryRowWord.rowTimestamp] = time.lo;
  words[at + HistoryRowWord.rowTimestamp + 1] = time.hi;
  copyWords(page, row + Hot.debitsPending, words, at + HistoryRowWord.balances, BALANCES_WORDS);
}

/**
 * Records the transfer that was just booked as an unresolved pending transfer. If it `expires`,
 * starts its timer for `state.deadline`.
 */
export function recordPending(state: LedgerState, expires: boolean): void {
  const { timeouts, deadline, lastRowLo: lo, lastRowHi: hi } = state;
  addPendingRow(state, lo, hi, PendingState.pending, expires);
  if (expires) timeouts.add(lo, hi, deadline.lo, deadline.hi);
}

/**
 * Records the cross-unit transfer whose local side was just booked as an unresolved pending
 * transfer. Its timeout counts from the record's timestamp, and runs only in the debit account's
 * unit (`isHome`).
 */
export function recordPendingSide(
  state: LedgerState,
  record: Uint32Array,
  at: number,
  isHome: boolean,
): void {
  const timeout = timeoutOf(record, at);
  const timestamp = at + W.timestamp;
  const expires = timeout !== 0 && isHome;
  if (expires) state.deadline.set(record[timestamp]!, record[timestamp + 1]!, timeout);
  recordPending(state, expires);
}

/**
 * Records that the post, void or expiry that was just booked has moved the pending transfer at `p`
 * to the state `to`, and removes its timer. If it has one in this unit, `state.deadline` must be
 * its deadline.
 */
export function recordResolved(
  state: LedgerState,
  pending: Uint32Array,
  p: number,
  to: PendingState,
): void {
  const timestamp = p + Row.rowTimestamp;
  const lo = pending[timestamp]!;
  const hi = pending[timestamp + 1]!;
  const expires = timeoutOf(pending, p) !== 0 && rowKindOf(pending, p) !== RowKind.creditSide;
  const at = addPendingRow(state, lo, hi, to, expires);
  const { words } = state.pendings;
  words[at + PendingRowWord.resolved] = state.lastRowLo;
  words[at + PendingRowWord.resolved + 1] = state.lastRowHi;
  if (expires) state.timeouts.remove(lo, hi);
}

function addPendingRow(
  { pendings, deadline }: LedgerState,
  lo: number,
  hi: number,
  to: PendingState,
  expires: boolean,
): number {
  const at = pendings.addRow(PENDING_ROW_WORDS);
  const { words } = pendings;
  words[at + PendingRowWord.timestamp] = lo;
  words[at + PendingRowWord.timestamp + 1] = hi;
  words[at + PendingRowWord.state] = to;
  if (expires) {
    words[at + PendingRowWord.deadline] = deadline.lo;
    words[at + PendingRowWord.deadline + 1] = deadline.hi;
  }
  return at;
}

/**
 * Records the amount that the client requested for the transfer that was just stored, which has a
 * different amount.
 */
export function recordRequested(state: LedgerState, amount: Uint32Array, amountAt: number): void {
  const { requested } = state;
  const serial = requested.append();
  const words = requested.wordsOf(serial);
  const at = requested.offsetOf(serial);
  words[at + RequestedRowWord.timestamp] = state.lastRowLo;
  words[at + RequestedRowWord.timestamp + 1] = state.lastRowHi;
  clearWords(words, at + RequestedRowWord.timestamp + 2, 2);
  copy(amount, amountAt, words, at + RequestedRowWord.amount);
}
