import {
  type Account,
  AccountFlag,
  availableOf,
  chain,
  type NewTransfer,
} from '../../client/index.ts';
import { type Day, partsOf } from '../basics/dates.ts';
import { type OnceKey, sendOnce } from '../basics/derived-id.ts';
import { type BankError, reasonOf, refused } from '../basics/error.ts';
import type { BankState } from '../institution/institution.ts';
import { isPostingDay } from '../interest/deposit-interest.ts';
import type { Terms } from '../interest/terms.ts';
import { isLoanRefusal } from '../loans/charge.ts';
import { untilBooked } from '../loans/version.ts';
import type { Deposit } from './deposit.ts';
import {
  closingTransfer,
  type DepositPosting,
  lockOf,
  postingKey,
  postingsUpTo,
  sweepOf,
  transfersOfPosting,
  unlockOf,
  unopenedLock,
} from './posting.ts';
import { BLOCKED, type DepositState, readDeposits } from './state.ts';

/**
 * The next atomic booking that is due on a deposit, such as an interest payment, a payout or a
 * lock. `once` is its idempotency key if it pays interest, and otherwise null.
 */
export interface DepositChain {
  readonly transfers: NewTransfer[];
  readonly once: OnceKey | null;
  /** Whether nothing more is due on the deposit after these transfers. */
  readonly isLast: boolean;
}

const { closed, debitsBlocked, creditsBlocked, amountBlocked } = AccountFlag;
/**
 * Transfer statuses that mean that another process or the customer changed the deposit between the
 * read and the booking, so it must be read again.
 */
const RACES = /^(exists|pending_transfer_already|debit_account_already_closed|exceeds_credits)/;

/**
 * Whether end-of-day processing of `day` must handle this deposit. `account` has its balance at the
 * end of that day, and its current flags.
 */
export function isDue({ contract, rules }: Deposit, account: Account, day: Day): boolean {
  const hasMoney = account.creditsPosted > account.debitsPosted;
  const isClosed = (account.flags & closed) !== 0;
  // Savings that were closed just after the cut-off have earned one more day.
  if (contract.maturity === null)
    return isClosed ? hasMoney : isPostingDay(contract, rules, day + 1);
  if (!isClosed || isPostingDay(contract, rules, day + 1)) return true;
  // Retry an interest payment that an account freeze delayed, instead of waiting a whole term.
  return hasMoney && (contract.renew ? partsOf(day + 1).date === 1 : day >= contract.maturity);
}

/** Whether a term deposit should be locked (closed to payments) on `day`, but is not. */
export function lacksLock({ contract }: Deposit, { flags }: Account, day: Day): boolean {
  const { maturity, renew } = contract;
  if (maturity === null || flags & closed) return false;
  // From a renewal on, a blocked account stays open so that the creditor can be paid.
  return day < maturity || (renew !== undefined && (flags & BLOCKED) === 0);
}

/**
 * Whether the deposit is a savings account whose interest period ends on `day`. It may then be owed
 * interest even if another program has emptied and closed it.
 */
export function mayBeOwed({ contract, rules }: Deposit, day: Day): boolean {
  return contract.maturity === null && isPostingDay(contract, rules, day + 1);
}

/**
 * End-of-day processing of deposits: pays the interest of periods that end by the closed day
 * `last`, pays out or renews the term deposits that mature by the next day, and restores missing
 * holds that lock term deposits. Returns, for each deposit, the number of atomic bookings that this
 * call made, or its error. Idempotent, and safe to run concurrently. The deposits must be in one
 * unit, and few enough for one call.
 */
export async function workDeposits(
  deposits: readonly Deposit[],
  last: Day,
  present: BankState,
): Promise<(number | BankError)[]> {
  const works = await nextChains(await readDeposits(deposits, present.today), last, present);
  const all = works.flatMap((work) => (work === null ? [] : chain(work.transfers)));
  const results =
    all.length === 0 ? [] : await deposits[0]!.institution.client.createTransfers(all);
  let at = 0;
  const booked = works.map((work) => {
    at += work?.transfers.length ?? 0;
    return work !== null && results[at - 1]!.status === 'created';
  });
  return Promise.all(
    works.map(async (work, i) => {
      if (work === null || (booked[i] && work.isLast)) return Number(booked[i]);
      try {
        return Number(booked[i]) + (await workAlone(deposits[i]!, last, present));
      } catch (error) {
        if (isLoanRefusal(error)) return error;
        throw error;
      }
    }),
  );
}

/**
 * Books all interest, payouts and renewals that are due on one deposit up to day `last`, one period
 * at a time, retrying on conflicts. Returns the number of atomic bookings made.
 */
export async function workAlone(deposit: Deposit, last: Day, present: BankState): Promise<number> {
  for (let count = 0; ; count += 1) {
    const work = await untilBooked('the posting', async () => {
      const [next] = await nextChains(await readDeposits([deposit], present.today), last, present);
      if (next === null) return 'none';
      return (await sendChain(deposit, 'the posting', next!)) ? next! : null;
    });
    if (work === 'none') return count;
    if (work.isLast) return count + 1;
  }
}

/**
 * Books a deposit's linked transfers. Returns false if a concurrent change got in the way, so that
 * the caller should read again.
 */
export async function sendChain(
  { institution }: Deposit,
  what: string,
  { transfers, once }: Omit<DepositChain, 'isLast'>,
): Promise<boolean> {
  const results = await (once === null
    ? institution.client.createTransfers(chain(transfers))
    : sendOnce(institution, once, transfers, 0));
  const reason = reasonOf(results);
  if (reason === 'created' || RACES.test(reason)) return reason === 'created';
  // Another program has made the closing's id fail. The next attempt uses another id.
  if (reason === 'id_already_failed') return false;
  throw refused(what, results);
}

async function nextChains(
  states: readonly DepositState[],
  last: Day,
  present: BankState,
): Promise<(DepositChain | null)[]> {
  const hasMatured = ({ deposit }: DepositState) =>
    !deposit.contract.renew && (deposit.contract.maturity ?? Number.POSITIVE_INFINITY) <= last + 1;
  const ids = states.filter(hasMatured).map(({ deposit }) => deposit.account('current'));
  const currents =
    ids.length === 0 ? [] : await states[0]!.deposit.institution.client.lookupAccounts(ids);
  return states.map((state) => {
    const { deposit, hasEnded, account } = state;
    if (state.opened === null && !hasEnded) {
      if (!(account.flags & closed))
        return { transfers: unopenedLock(state), once: null, isLast: false };
      // Leave it locked for a retry, which gives an import the interest of all days since its as-of
      // day.
      if (deposit.contract.start !== undefined || !hasEarnings(state)) return null;
    }
    const due = duePostingsOf(state, last, present.terms);
    const [posting = null] = due;
    const isLast = due.length <= 1;
    const isPaidOut = hasEnded || deposit.rules.payOut;
    const to = deposit.account(isPaidOut ? 'current' : 'principal');
    const transfers = posting === null ? [] : transfersOfPosting(deposit, posting, to);
    const added = posting === null || isPaidOut ? 0n : posting.net;
    const unlock = () => transfers.splice(posting === null ? 0 : 1, 0, ...unlockOf(state));
    if (hasMatured(state) && !hasEnded) {
      unlock();
      const current = currents.find(({ id }) => id === deposit.account('current'));
      if (isLast) transfers.push(...payOutOf(state, current, added));
    } else if (deposit.contract.maturity === null && state.opened !== null) {
      // A savings account may have been opened just before it was locked as unopened.
      unlock();
    } else if (!hasEnded && (deposit.contract.maturity !== null || state.lock !== null)) {
      const step = lockingOf(state, due, added, present.today);
      if (step === 'wait') return null;
      if (step !== 'none') unlock();
      if (step === 'lock' || step === 'hold') transfers.push(lockOf(deposit, step === 'hold'));
    }
    return transfers.length === 0
      ? null
      : { transfers, once: posting && postingKey(deposit, posting.first), isLast };
  });
}

/**
 * Returns the interest payments that are due for days up to `last`. An open deposit gets only whole
 * interest periods. A closed one also gets the incomplete last period, but nothing unless it had
 * money on a day whose interest is unpaid.
 */
function duePostingsOf(state: DepositState, last: Day, terms: readonly Terms[]): DepositPosting[] {
  const { deposit, hasEnded } = state;
  if (hasEnded && !hasEarnings(state)) return [];
  return postingsUpTo(state, last, terms).postings.filter(
    ({ next }) => hasEnded || isPostingDay(deposit.contract, deposit.rules, next.through + 1),
  );
}

/**
 * A running term deposit is locked by a hold on its balance that also closes the account. Decides
 * what its next booking does about that: leave it (`none`), be postponed (`wait`), set a new lock
 * (`lock`), or hold the money without closing the frozen account (`hold`). `added` is the interest
 * that the booking credits.
 */
function lockingOf(
  { deposit, account }: DepositState,
  due: readonly DepositPosting[],
  added: bigint,
  today: Day,
): 'none' | 'wait' | 'lock' | 'hold' {
  const { flags } = account;
  const moves = added > 0n || (due[0]?.taken ?? 0n) > 0n;
  if ((flags & BLOCKED) === 0) return moves || lacksLock(deposit, account, today) ? 'lock' : 'none';
  // A blocked amount can be paid to its creditor from maturity on, so then only the rest is held.
  const isOpened = !(flags & closed) || (flags & amountBlocked && due.some((one) => one.renews));
  // Such an account accepts payments, which are held too.
  const isPaidIn = availableOf(account) > 0n && !lacksLock(deposit, account, today);
  if (isOpened && !(flags & debitsBlocked) && (due.length > 0 || isPaidIn)) return 'hold';
  // A blocked account could not be closed again. The posting waits, but still earns from its own
  // day.
  if (flags & closed) return moves ? 'wait' : 'none';
  // The ledger refuses this lock, so that end-of-day processing reports the deposit.
  return due.length === 0 && lacksLock(deposit, account, today) ? 'lock' : 'none';
}

/** Whether the deposit had money at the end of a day whose interest is not posted. */
function hasEarnings({ posted, principal: { opening, movements } }: DepositState): boolean {
  const first = posted.through + 1;
  const balance = movements.reduce(
    (sum, one) => (one.day <= first ? sum + one.amount : sum),
    opening,
  );
  return balance > 0n || movements.some(({ day, amount }) => day > first && amount < 0n);
}

/**
 * Builds the transfers that pay out and close a matured deposit. `added` is the interest credited
 * just before them. If the account is frozen or has holds, only the free money is paid out and it
 * stays open, so that end-of-day processing retries daily.
 */
function payOutOf(
  { deposit, account, lock }: DepositState,
  current: Account | undefined,
  added: bigint,
): NewTransfer[] {
  if (account.flags & debitsBlocked || (current?.flags ?? closed) & (creditsBlocked | closed))
    return [];
  const debitsPending = account.debitsPending - (lock?.amount ?? 0n);
  const creditsPosted = account.creditsPosted + added;
  const sweep =
    availableOf({ ...account, debitsPending, creditsPosted, flags: 0 }) > 0n
      ? [sweepOf(deposit)]
      : [];
  const isKept = (account.flags & BLOCKED) !== 0 || debitsPending + account.creditsPending > 0n;
  return isKept ? sweep : [sweepOf(deposit), closingTransfer(deposit, 0n)];
}
