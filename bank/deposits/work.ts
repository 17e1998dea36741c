import {
  type Account,
  AccountFlag,
  availableOf,
  chain,
  type NewTransfer,
} from '../../client/index.ts';
import { type Day, partsOf } from '../basics/dates.ts';
import { type Once, sendOnce } from '../basics/derived-id.ts';
import { type BankError, reasonOf, refused } from '../basics/error.ts';
import type { Present } from '../institution/institution.ts';
import { isPostingDay } from '../interest/deposit-interest.ts';
import type { Terms } from '../interest/terms.ts';
import { isRefusal } from '../loans/charge.ts';
import { untilBooked } from '../loans/version.ts';
import type { Deposit } from './deposit.ts';
import {
  closingOf,
  lockOf,
  onceOf,
  type Posting,
  postingsUpTo,
  shutOf,
  sweepOf,
  transfersOfPosting,
  unlockOf,
} from './posting.ts';
import { BLOCKED, type Reading, readDeposits } from './reading.ts';

/** A deposit needs this chain next. One with a posting has `once`. */
export interface Work {
  readonly transfers: NewTransfer[];
  readonly once: Once | null;
  /** Nothing else is due after it. */
  readonly isLast: boolean;
}

const { closed, debitsBlocked, creditsBlocked, amountBlocked } = AccountFlag;
/** Another runner or the customer has come between the read and the chain. */
const RACES = /^(exists|pending_transfer_already|debit_account_already_closed|exceeds_credits)/;

/** Tells whether a deposit needs work once `day` is closed. `account` has its balance then, and its flags now. */
export function isDue({ contract, rules }: Deposit, account: Account, day: Day): boolean {
  const hasMoney = account.creditsPosted > account.debitsPosted;
  const isClosed = (account.flags & closed) !== 0;
  // Savings that were closed just after the cut have earned one day more.
  if (contract.maturity === null)
    return isClosed ? hasMoney : isPostingDay(contract, rules, day + 1);
  if (!isClosed || isPostingDay(contract, rules, day + 1)) return true;
  // A posting that a block has held up does not wait for a whole term.
  return hasMoney && (contract.renew ? partsOf(day + 1).date === 1 : day >= contract.maturity);
}

/** True if a term deposit runs on this day, and its account takes and pays money. */
export function lacksLock({ contract }: Deposit, { flags }: Account, day: Day): boolean {
  const { maturity, renew } = contract;
  if (maturity === null || flags & closed) return false;
  // From a renewal on, a block keeps the account open for the creditor.
  return day < maturity || (renew !== undefined && (flags & BLOCKED) === 0);
}

/** For savings that are not due: another program may have emptied and closed them, and left their interest. */
export function mayBeOwed({ contract, rules }: Deposit, day: Day): boolean {
  return contract.maturity === null && isPostingDay(contract, rules, day + 1);
}

/**
 * Posts the periods that end by `last`, which must be closed, pays out or renews the term deposits that
 * mature by the day after, and sets the locks that are missing. Gives for each deposit the number of chains
 * that this call has booked, or why none can be. Any number of runners may do this at any time.
 *
 * The deposits must be of one unit, and fit one call.
 */
export async function workDeposits(
  deposits: readonly Deposit[],
  last: Day,
  present: Present,
): Promise<(number | BankError)[]> {
  const works = await worksOf(await readDeposits(deposits, present.today), last, present);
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
        if (isRefusal(error)) return error;
        throw error;
      }
    }),
  );
}

/** Books one period after the other, and gives their number. Each round posts some days, or is the last. */
export async function workAlone(deposit: Deposit, last: Day, present: Present): Promise<number> {
  for (let count = 0; ; count += 1) {
    const work = await untilBooked('the posting', async () => {
      const [next] = await worksOf(await readDeposits([deposit], present.today), last, present);
      if (next === null) return 'none';
      return (await send(deposit, 'the posting', next!)) ? next! : null;
    });
    if (work === 'none') return count;
    if (work.isLast) return count + 1;
  }
}

/** Gives false if others have changed the deposit since it was read. */
export async function send(
  { institution }: Deposit,
  what: string,
  { transfers, once }: Omit<Work, 'isLast'>,
): Promise<boolean> {
  const results = await (once === null
    ? institution.client.createTransfers(chain(transfers))
    : sendOnce(institution, once, transfers, 0));
  const reason = reasonOf(results);
  if (reason === 'created' || RACES.test(reason)) return reason === 'created';
  // Another program has burnt the id of a closing, whose next try has another.
  if (reason === 'id_already_failed') return false;
  throw refused(what, results);
}

async function worksOf(
  readings: readonly Reading[],
  last: Day,
  present: Present,
): Promise<(Work | null)[]> {
  const hasMatured = ({ deposit }: Reading) =>
    !deposit.contract.renew && (deposit.contract.maturity ?? Number.POSITIVE_INFINITY) <= last + 1;
  const ids = readings.filter(hasMatured).map(({ deposit }) => deposit.account('current'));
  const currents =
    ids.length === 0 ? [] : await readings[0]!.deposit.institution.client.lookupAccounts(ids);
  return readings.map((reading) => {
    const { deposit, hasEnded, account } = reading;
    if (reading.opened === null && !hasEnded) {
      if (!(account.flags & closed))
        return { transfers: shutOf(reading), once: null, isLast: false };
      // It stays locked for a repeat, which gives an import the interest of all days since its figures.
      if (deposit.contract.start !== undefined || !hasEarnings(reading)) return null;
    }
    const due = duePostingsOf(reading, last, present.terms);
    const [posting = null] = due;
    const isLast = due.length <= 1;
    const isPaidOut = hasEnded || deposit.rules.payOut;
    const to = deposit.account(isPaidOut ? 'current' : 'principal');
    const transfers = posting === null ? [] : transfersOfPosting(deposit, posting, to);
    const added = posting === null || isPaidOut ? 0n : posting.net;
    const unlock = () => transfers.splice(posting === null ? 0 : 1, 0, ...unlockOf(reading));
    if (hasMatured(reading) && !hasEnded) {
      unlock();
      const current = currents.find(({ id }) => id === deposit.account('current'));
      if (isLast) transfers.push(...payOutOf(reading, current, added));
    } else if (deposit.contract.maturity === null && reading.opened !== null) {
      // Savings may have been opened just before they were locked as unopened.
      unlock();
    } else if (!hasEnded && (deposit.contract.maturity !== null || reading.lock !== null)) {
      const step = lockingOf(reading, due, added, present.today);
      if (step === 'wait') return null;
      if (step !== 'none') unlock();
      if (step === 'lock' || step === 'hold') transfers.push(lockOf(deposit, step === 'hold'));
    }
    return transfers.length === 0
      ? null
      : { transfers, once: posting && onceOf(deposit, posting.first), isLast };
  });
}

/** A deposit that has ended earns nothing more, unless it ended just after a cut. Others get whole periods. */
function duePostingsOf(reading: Reading, last: Day, terms: readonly Terms[]): Posting[] {
  const { deposit, hasEnded } = reading;
  if (hasEnded && !hasEarnings(reading)) return [];
  return postingsUpTo(reading, last, terms).postings.filter(
    ({ next }) => hasEnded || isPostingDay(deposit.contract, deposit.rules, next.through + 1),
  );
}

/** Says what the next chain of a running term deposit does with its lock. `added` is what its posting adds. */
function lockingOf(
  { deposit, account }: Reading,
  due: readonly Posting[],
  added: bigint,
  today: Day,
): 'none' | 'wait' | 'lock' | 'hold' {
  const { flags } = account;
  const moves = added > 0n || (due[0]?.taken ?? 0n) > 0n;
  if ((flags & BLOCKED) === 0) return moves || lacksLock(deposit, account, today) ? 'lock' : 'none';
  // The creditor of a blocked amount can be paid from a maturity on, so then only the rest is held.
  const isOpened = !(flags & closed) || (flags & amountBlocked && due.some((one) => one.renews));
  // Such an account takes payments, which are held too.
  const isPaidIn = availableOf(account) > 0n && !lacksLock(deposit, account, today);
  if (isOpened && !(flags & debitsBlocked) && (due.length > 0 || isPaidIn)) return 'hold';
  // A blocked account could not be closed again. The posting waits, and earns from its day all the same.
  if (flags & closed) return moves ? 'wait' : 'none';
  // The ledger refuses this lock, and so the work names the deposit.
  return due.length === 0 && lacksLock(deposit, account, today) ? 'lock' : 'none';
}

/** True if the deposit had money at the end of a day that is not posted. */
function hasEarnings({ posted, principal: { opening, movements } }: Reading): boolean {
  const first = posted.through + 1;
  const balance = movements.reduce(
    (sum, one) => (one.day <= first ? sum + one.amount : sum),
    opening,
  );
  return balance > 0n || movements.some(({ day, amount }) => day > first && amount < 0n);
}

/**
 * What a block or a hold keeps stays on the deposit, whose account stays open for the creditor. The work
 * of each later day tries again.
 */
function payOutOf(
  { deposit, account, lock }: Reading,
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
  return isKept ? sweep : [sweepOf(deposit), closingOf(deposit, 0n)];
}
