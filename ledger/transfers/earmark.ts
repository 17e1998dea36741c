import { crossingKindOf, hasOpenFlag, isNewTransfer, openFlagsOf } from '../crossing-kind.ts';
import { flagsOf, hasAny, ledgerOf } from '../fields.ts';
import { type AccountHandle, NO_ACCOUNT, type OpenSlot } from '../handle.ts';
import { invariant } from '../invariant.ts';
import { CrossingKind, OpenFlag, OpenRowWord, TransferFlag, TransferWord } from '../layout.ts';
import { omitsAccount } from '../provisional-refusal.ts';
import { resolves } from '../row-kind.ts';
import { EarmarkWord } from '../state/earmarks.ts';
import type { LedgerState } from '../state/state.ts';
import { equal } from '../u128.ts';
import { needClearing } from './clearing.ts';
import { CREDIT, DEBIT } from './undecided.ts';

const W = TransferWord;
const E = EarmarkWord;

/**
 * Takes the locks that the cross-unit transfer at `slot` holds between prepare and commit. It locks
 * the transfer's id and any pending transfer that it ends, and reserves (earmarks) its amount on
 * this unit's accounts. Called when the transfer is prepared, and again after a restart.
 */
export function addEarmark(state: LedgerState, slot: OpenSlot): void {
  const words = state.channels.pool.pageOf(slot);
  const row = state.channels.pool.offsetOf(slot);
  const record = row + OpenRowWord.record;
  const openFlags = openFlagsOf(words, row);
  const hasMoney = !hasAny(openFlags, OpenFlag.noMoney);
  const hasDebit = hasMoney && state.debitUnitOf(words, record) === state.unit;
  const hasCredit = hasMoney && state.creditUnitOf(words, record) === state.unit;
  // Reserve the amount on the clearing account too, so that it can't overflow that account when it
  // is booked.
  const clears =
    (hasDebit || hasCredit) &&
    !isResolution(words, row) &&
    crossingKindOf(words, row) !== CrossingKind.transfer &&
    !hasAny(openFlags, OpenFlag.confirming);
  const debit = hasDebit || clears ? needSide(state, words, row, true) : NO_ACCOUNT;
  const credit = hasCredit || clears ? needSide(state, words, row, false) : NO_ACCOUNT;
  addEarmarkOn(state, slot, debit, credit);
}

/**
 * Locks the id of the in-flight cross-unit transfer at `slot`, and reserves (earmarks) its amount
 * on the given accounts.
 */
export function addEarmarkOn(
  state: LedgerState,
  slot: OpenSlot,
  debit: AccountHandle,
  credit: AccountHandle,
): void {
  state.channels.pool.setAccounts(slot, debit, credit);
  change(state, slot, 1);
}

/**
 * Unlocks the ids and frees the reserved amounts (earmarks) of the cross-unit transfer at `slot`,
 * which is committing or aborting.
 */
export function removeEarmark(state: LedgerState, slot: OpenSlot): void {
  change(state, slot, -1);
}

/**
 * Returns the local account for one side of the transfer at `at`, or NO_ACCOUNT if it does not
 * exist. For a side in another unit it returns clearing account number `clearing`, which it creates
 * if needed.
 */
export function accountOfSide(
  state: LedgerState,
  record: Uint32Array,
  at: number,
  isDebit: boolean,
  clearing: number,
): AccountHandle {
  const unit = isDebit ? state.debitUnitOf(record, at) : state.creditUnitOf(record, at);
  return unit === state.unit
    ? state.accounts.find(record, at + (isDebit ? W.debitAccountId : W.creditAccountId))
    : needClearing(state, ledgerOf(record, at), unit, clearing);
}

function needSide(
  state: LedgerState,
  words: Uint32Array,
  row: number,
  isDebit: boolean,
): AccountHandle {
  const clearing = words[row + OpenRowWord.clearing]!;
  const handle = accountOfSide(state, words, row + OpenRowWord.record, isDebit, clearing);
  invariant(handle !== NO_ACCOUNT, 'the account of an open crossing is gone');
  return handle;
}

function change(state: LedgerState, slot: OpenSlot, sign: 1 | -1): void {
  const { ids, resolving } = state;
  const { pool } = state.channels;
  const words = pool.pageOf(slot);
  const row = pool.offsetOf(slot);
  const record = row + OpenRowWord.record;
  const kind = crossingKindOf(words, row);
  const hasId = isNewTransfer(kind) || kind === CrossingKind.chain;
  if (hasId && !hasOpenFlag(words, row, OpenFlag.noId)) {
    if (sign === 1) ids.addOpen(ids.hashOf(words, record + W.id), slot);
    else ids.removeOpen(words, record + W.id);
    if (omitsAccount(words, record)) ids.searched[sign === 1 ? 'add' : 'remove'](slot);
  }
  const debit = pool.accountOf(slot, true);
  const credit = pool.accountOf(slot, false);
  if (debit === NO_ACCOUNT && credit === NO_ACCOUNT) return;
  if (isResolution(words, row)) {
    if (sign === 1) resolving.add(slot);
    else resolving.remove(slot);
  }
  if (debit !== NO_ACCOUNT) changeSide(state, words, row, debit, true, sign);
  if (credit !== NO_ACCOUNT) changeSide(state, words, row, credit, false, sign);
}

function isResolution(words: Uint32Array, row: number): boolean {
  return (
    crossingKindOf(words, row) === CrossingKind.expiry || resolves(words, row + OpenRowWord.record)
  );
}

/**
 * Adds (`sign` 1) or removes (-1) what the in-flight cross-unit transfer at `row` reserves on one
 * of its accounts: its amount, and the counts that make conflicting transfers wait.
 */
function changeSide(
  state: LedgerState,
  words: Uint32Array,
  row: number,
  handle: AccountHandle,
  isDebit: boolean,
  sign: 1 | -1,
): void {
  const { earmarks } = state;
  const record = row + OpenRowWord.record;
  const at = earmarks.take(handle);
  const counts = earmarks.words;
  const side = isDebit ? DEBIT : CREDIT;
  const kind = crossingKindOf(words, row);
  const openFlags = openFlagsOf(words, row);
  const flags = flagsOf(words, record);
  const amount = record + W.amount;
  counts[at + E.sides]! += sign;
  if (hasAny(flags, side.blocking)) counts[at + E.closers]! += sign;
  if (kind === CrossingKind.transfer || (kind === CrossingKind.chain && resolves(words, record))) {
    // The amount is pending already, and may be posted or released.
    const pending = kind === CrossingKind.transfer ? amount : row + OpenRowWord.released;
    earmarks.move(at + E.raisesDebitHeadroom, sign, words, pending);
    earmarks.move(at + E.raisesCreditHeadroom, sign, words, pending);
  } else if (kind === CrossingKind.expiry || kind === CrossingKind.resolution) {
    if (hasAny(openFlags, OpenFlag.undelivered)) {
      earmarks.move(at + side.lowers, sign, words, amount);
      if (hasAny(flags, side.closing)) counts[at + E.closers]! += sign;
    }
  } else {
    counts[at + E.newSides]! += sign;
    earmarks.move(at + side.lowers, sign, words, amount);
    if (!state.accounts.isClearing(handle)) {
      const mayPost =
        !hasAny(flags, TransferFlag.pending) && !hasAny(openFlags, OpenFlag.confirming);
      if (mayPost) earmarks.move(at + (isDebit ? CREDIT : DEBIT).raises, sign, words, amount);
      if (hasAny(flags, side.closing)) counts[at + E.closers]! += sign;
      if (hasAny(flags, side.balancing)) {
        const isWhole = equal(words, amount, words, row + OpenRowWord.requested);
        counts[at + (isWhole ? side.floors : E.sweeps)]! += sign;
      }
    }
  }
  if (sign === 1) return;
  earmarks.release(handle);
  state.timeouts.resumeOn(handle);
}
