import { hasOpenFlag, isNewTransfer, kindOf, openFlagsOf } from '../crossing-kind.ts';
import { isUnnamed } from '../doubt.ts';
import { flagsOf, hasAny, ledgerOf } from '../fields.ts';
import { type AccountHandle, NO_ACCOUNT, type OpenPlace } from '../handle.ts';
import { invariant } from '../invariant.ts';
import { CrossingKind, OpenFlag, OpenRowWord, TransferFlag, TransferWord } from '../layout.ts';
import { resolves } from '../row-kind.ts';
import { EarmarkWord } from '../state/earmarks.ts';
import type { LedgerState } from '../state/state.ts';
import { equal } from '../u128.ts';
import { needClearing } from './clearing.ts';
import { CREDIT, DEBIT } from './undecided.ts';

const W = TransferWord;
const E = EarmarkWord;

/**
 * The crossing at `place` has been opened, or was open before a restart. It claims its id, and the
 * pending transfer that it resolves, and earmarks what it may do to this unit's accounts.
 */
export function earmark(state: LedgerState, place: OpenPlace): void {
  const words = state.channels.pool.pageOf(place);
  const row = state.channels.pool.offsetOf(place);
  const record = row + OpenRowWord.record;
  const openFlags = openFlagsOf(words, row);
  const hasMoney = !hasAny(openFlags, OpenFlag.noMoney);
  const hasDebit = hasMoney && state.debitUnitOf(words, record) === state.unit;
  const hasCredit = hasMoney && state.creditUnitOf(words, record) === state.unit;
  // What is going to be booked on a clearing account must still fit there.
  const clears =
    (hasDebit || hasCredit) &&
    !isResolution(words, row) &&
    kindOf(words, row) !== CrossingKind.transfer &&
    !hasAny(openFlags, OpenFlag.doomed);
  const debit = hasDebit || clears ? needSide(state, words, row, true) : NO_ACCOUNT;
  const credit = hasCredit || clears ? needSide(state, words, row, false) : NO_ACCOUNT;
  earmarkOn(state, place, debit, credit);
}

/** Does what `earmark` does, for a caller that has the accounts of both sides at hand. */
export function earmarkOn(
  state: LedgerState,
  place: OpenPlace,
  debit: AccountHandle,
  credit: AccountHandle,
): void {
  state.channels.pool.setAccounts(place, debit, credit);
  change(state, place, 1);
}

/** The crossing is decided, and claims nothing any more. */
export function removeEarmark(state: LedgerState, place: OpenPlace): void {
  change(state, place, -1);
}

/**
 * Returns the account of one side of the transfer record, or the clearing account of that number if
 * the side is another unit's. NO_ACCOUNT: it does not exist.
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

function change(state: LedgerState, place: OpenPlace, sign: 1 | -1): void {
  const { ids, resolving } = state;
  const { pool } = state.channels;
  const words = pool.pageOf(place);
  const row = pool.offsetOf(place);
  const record = row + OpenRowWord.record;
  const kind = kindOf(words, row);
  const hasId = isNewTransfer(kind) || kind === CrossingKind.chain;
  if (hasId && !hasOpenFlag(words, row, OpenFlag.noId)) {
    if (sign === 1) ids.addOpen(ids.hashOf(words, record + W.id), place);
    else ids.removeOpen(words, record + W.id);
    if (isUnnamed(words, record)) ids.searched[sign === 1 ? 'add' : 'remove'](place);
  }
  const debit = pool.accountOf(place, true);
  const credit = pool.accountOf(place, false);
  if (debit === NO_ACCOUNT && credit === NO_ACCOUNT) return;
  if (isResolution(words, row)) {
    if (sign === 1) resolving.add(place);
    else resolving.remove(place);
  }
  if (debit !== NO_ACCOUNT) changeSide(state, words, row, debit, true, sign);
  if (credit !== NO_ACCOUNT) changeSide(state, words, row, credit, false, sign);
}

function isResolution(words: Uint32Array, row: number): boolean {
  return kindOf(words, row) === CrossingKind.expiry || resolves(words, row + OpenRowWord.record);
}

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
  const kind = kindOf(words, row);
  const openFlags = openFlagsOf(words, row);
  const flags = flagsOf(words, record);
  const amount = record + W.amount;
  counts[at + E.sides]! += sign;
  if (hasAny(flags, side.blocking)) counts[at + E.closers]! += sign;
  if (kind === CrossingKind.transfer || (kind === CrossingKind.chain && resolves(words, record))) {
    // The amount is pending already, and may be posted or given back.
    const pending = kind === CrossingKind.transfer ? amount : row + OpenRowWord.released;
    earmarks.move(at + E.raisesDebitRoom, sign, words, pending);
    earmarks.move(at + E.raisesCreditRoom, sign, words, pending);
  } else if (kind === CrossingKind.expiry || kind === CrossingKind.resolution) {
    if (hasAny(openFlags, OpenFlag.untold)) {
      earmarks.move(at + side.lowers, sign, words, amount);
      if (hasAny(flags, side.closing)) counts[at + E.closers]! += sign;
    }
  } else {
    counts[at + E.newSides]! += sign;
    earmarks.move(at + side.lowers, sign, words, amount);
    if (!state.accounts.isClearing(handle)) {
      const mayPost = !hasAny(flags, TransferFlag.pending) && !hasAny(openFlags, OpenFlag.doomed);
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
