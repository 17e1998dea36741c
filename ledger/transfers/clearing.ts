import { writeClearingId } from '../clearing-id.ts';
import { lowHalf, packHalves } from '../fields.ts';
import { type AccountHandle, NO_ACCOUNT } from '../handle.ts';
import { AccountWord, RuleVersion, TotalRowWord } from '../layout.ts';
import { rowKindOn } from '../row-kind.ts';
import { HotWord } from '../state/account-store.ts';
import { noteAccount } from '../state/events.ts';
import type { LedgerState } from '../state/state.ts';
import { sum3Overflows } from '../u128.ts';

// A clearing account stands for the accounts of another unit, in one ledger. No client names one,
// and all who pay between the two units need it: so nobody's amount may fill it for the others.
// Where an amount does not fit the next account begins, and its number, from 0, stays with the
// crossing to its end: what was reserved there can always be posted there. No amount may use up the
// numbers either. The first 64 are for all. Each further one takes amounts half as large as the one
// before: so amounts below 2^k are refused only after 2^(128-k) of them, and those below 2^64
// never.

/** Clearing accounts need a code; clients never see one in a transfer. */
const CLEARING_CODE = 1;
/** Clearing accounts up to this number take every amount. */
const LAST_FOR_ALL = 63;

/** Returns the clearing account, or NO_ACCOUNT while no entry has needed it. */
export function findClearing(
  state: LedgerState,
  ledger: number,
  otherUnit: number,
  clearing: number,
): AccountHandle {
  const kindWord = packHalves(rowKindOn(0, clearing), otherUnit);
  writeClearingId(kindWord, ledger, state.clearingRecord, AccountWord.id);
  return state.accounts.find(state.clearingRecord, AccountWord.id);
}

/** Returns the clearing account, which the event in hand creates if it is the first to need it. */
export function needClearing(
  state: LedgerState,
  ledger: number,
  otherUnit: number,
  clearing: number,
): AccountHandle {
  const known = findClearing(state, ledger, otherUnit, clearing);
  if (known !== NO_ACCOUNT) return known;
  const record = state.clearingRecord;
  record[AccountWord.ledger] = ledger;
  record[AccountWord.codeAndFlags] = CLEARING_CODE;
  const handle = state.accounts.create(record, AccountWord.id, state.time.lo, state.time.hi);
  noteAccount(state, handle);
  return handle;
}

/**
 * Returns the clearing account that a new leg is to be on: the newest, or NO_ACCOUNT if the amount
 * does not fit there on that side, so that `needChosen` begins the next one. The rules refuse what
 * does not fit on the last one that takes such amounts.
 */
export function chooseClearing(
  state: LedgerState,
  ledger: number,
  otherUnit: number,
  side: 'debit' | 'credit',
  words: Uint32Array,
  amount: number,
): AccountHandle {
  const first = findClearing(state, ledger, otherUnit, 0);
  if (first === NO_ACCOUNT || state.ruleVersion < RuleVersion.moreClearing) return first;
  const newest = countFrom(state, first) - 1;
  const last = lastFor(words, amount);
  if (newest >= last) return findClearing(state, ledger, otherUnit, last);
  const handle = newest === 0 ? first : findClearing(state, ledger, otherUnit, newest);
  return fits(state, handle, side, words, amount) ? handle : NO_ACCOUNT;
}

/** Returns what `chooseClearing` has found, and creates an account if it found none. */
export function needChosen(
  state: LedgerState,
  chosen: AccountHandle,
  ledger: number,
  otherUnit: number,
): AccountHandle {
  if (chosen !== NO_ACCOUNT) return chosen;
  const first = findClearing(state, ledger, otherUnit, 0);
  const next = first === NO_ACCOUNT ? 0 : countFrom(state, first);
  return needClearing(state, ledger, otherUnit, next);
}

/** Tells the number of the clearing account, from 0. */
export function clearingAt({ accounts }: LedgerState, handle: AccountHandle): number {
  return lowHalf(accounts.wordOf(handle, HotWord.id)) - 1;
}

/** The first clearing account of its ledger and other unit has no successor. */
export function isOnlyClearing(state: LedgerState, first: AccountHandle): boolean {
  return countFrom(state, first) === 1;
}

/** Counts the clearing accounts of the first one's ledger and other unit: they are in one total. */
function countFrom({ accounts }: LedgerState, first: AccountHandle): number {
  const total = accounts.wordOf(first, HotWord.total);
  return accounts.totals.words[total + TotalRowWord.accounts]!;
}

function fits(
  { earmarks }: LedgerState,
  handle: AccountHandle,
  side: 'debit' | 'credit',
  words: Uint32Array,
  amount: number,
): boolean {
  const page = earmarks.pageOf(handle, side);
  const at = earmarks.offsetOf(handle);
  const { debitsPending, debitsPosted, creditsPending, creditsPosted } = HotWord;
  const isDebit = side === 'debit';
  const pending = at + (isDebit ? debitsPending : creditsPending);
  const posted = at + (isDebit ? debitsPosted : creditsPosted);
  return !sum3Overflows(page, pending, posted, words, amount);
}

/** The more leading zeros the amount has the more accounts take it. */
function lastFor(words: Uint32Array, amount: number): number {
  const high = words[amount + 3]!;
  const zeros = high === 0 ? 32 + Math.clz32(words[amount + 2]!) : Math.clz32(high);
  return LAST_FOR_ALL + zeros;
}
