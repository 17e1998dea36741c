import { writeClearingId } from '../clearing-id.ts';
import { lowHalf, packHalves } from '../fields.ts';
import { type AccountHandle, NO_ACCOUNT } from '../handle.ts';
import { AccountWord, RuleVersion, TotalRowWord } from '../layout.ts';
import { rowKindOn } from '../row-kind.ts';
import { HotWord } from '../state/account-store.ts';
import { recordAccount } from '../state/events.ts';
import type { LedgerState } from '../state/state.ts';
import { sum3Overflows } from '../u128.ts';

// Clearing accounts. Each represents the accounts of another unit in one ledger, and takes the
// other side of cross-unit transfers. No client can name one.
//
// All payments between the two units share it, so one huge amount must not fill it for everybody.
// When an amount would overflow it, the next clearing account is opened. A transfer keeps its
// clearing account's number (from 0) to its end, so what was reserved there can always be posted
// there.
//
// Huge amounts must not use up the numbers either. The first 64 accounts take any amount, and each
// further one takes amounts half as large as the one before. So amounts below 2^k are refused only
// after 2^(128-k) of them, and amounts below 2^64 never.

/** The account code of all clearing accounts, because every account needs a nonzero code. */
const CLEARING_CODE = 1;
/**
 * A clearing account takes the remote side of transfers to another unit (shard). When one would
 * overflow, the next is opened, numbered from 0. This is the last number that takes any amount.
 * Later ones take ever smaller amounts, so that huge transfers can't fill them all.
 */
const LAST_FOR_ALL = 63;

/**
 * Returns clearing account number `clearing` for this ledger and other unit, or NO_ACCOUNT if it
 * does not exist yet.
 */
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

/**
 * Returns clearing account number `clearing` for this ledger and other unit, and creates it if it
 * does not exist.
 */
export function needClearing(
  state: LedgerState,
  ledger: number,
  otherUnit: number,
  clearing: number,
): AccountHandle {
  const existing = findClearing(state, ledger, otherUnit, clearing);
  if (existing !== NO_ACCOUNT) return existing;
  const record = state.clearingRecord;
  record[AccountWord.ledger] = ledger;
  record[AccountWord.codeAndFlags] = CLEARING_CODE;
  const handle = state.accounts.create(record, AccountWord.id, state.time.lo, state.time.hi);
  recordAccount(state, handle);
  return handle;
}

/**
 * Chooses the clearing account that takes the remote side of a new cross-unit transfer: normally
 * the newest for this ledger and other unit. Returns NO_ACCOUNT if the caller must create one,
 * because there is none or the amount would overflow its `side`.
 *
 * The later clearing accounts are kept for small amounts. So a huge amount may get an older one
 * that it overflows, and is then refused.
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

/**
 * Returns the clearing account `chosen`. If that is NO_ACCOUNT, creates and returns a further
 * clearing account for this ledger and other unit.
 */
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

/** Returns a clearing account's number (from 0) among those for its ledger and other unit. */
export function clearingAt({ accounts }: LedgerState, handle: AccountHandle): number {
  return lowHalf(accounts.wordOf(handle, HotWord.id)) - 1;
}

/**
 * Whether the clearing account `first` is the only one for its ledger and other unit. More are
 * opened only when one would overflow.
 */
export function isOnlyClearing(state: LedgerState, first: AccountHandle): boolean {
  return countFrom(state, first) === 1;
}

/**
 * Returns the number of clearing accounts with the same ledger and other unit as `first`. They
 * share one running total, which counts them.
 */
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

/**
 * Returns the highest number of a clearing account that may take the u128 at `amount`. A further
 * clearing account is opened whenever one would overflow, and the later ones are kept for smaller
 * amounts, so that huge transfers can't fill them all. The result is 63 plus the amount's leading
 * zero bits, and at most 127.
 */
function lastFor(words: Uint32Array, amount: number): number {
  const high = words[amount + 3]!;
  const zeros = high === 0 ? 32 + Math.clz32(words[amount + 2]!) : Math.clz32(high);
  return LAST_FOR_ALL + zeros;
}
