import {
  type Account,
  AccountFlag,
  availableOf,
  chain,
  type NewAccount,
} from '../../client/index.ts';
import { blockOn } from '../basics/blocked.ts';
import { BorrowerCode } from '../basics/chart.ts';
import { createSpare } from '../basics/create-accounts.ts';
import type { Day } from '../basics/dates.ts';
import { BankError, reasonOf, refused, unseen } from '../basics/error.ts';
import { inParallel } from '../basics/in-parallel.ts';
import type { Present } from '../institution/institution.ts';
import { enterVersion3, termsNeedAmendment } from '../institution/version.ts';
import { isRefusal } from '../loans/charge.ts';
import { createMemoAccounts, missingMemoAccounts } from '../loans/claim.ts';
import { withinFunds } from '../loans/funds.ts';
import { type Loan, unreservedOf } from '../loans/loan.ts';
import { balanceOf, unchargedOf } from '../loans/uncharged.ts';
import { firstIdOfVersion, markOf, sendMark, untilBooked } from '../loans/version.ts';
import { min } from '../schedule/size.ts';
import { pricingOf } from './accruals.ts';
import { isCurrent, readLoan } from './book-step.ts';
import { completed, lastDayOf, readNewestSteps, replay } from './history.ts';
import { memoTransfer, type Reading, type Settlement, settle } from './settle.ts';
import { mostBesideOthers } from './spare.ts';
import { STEP_AMOUNT_MAX, standingIn, userDataOfStep } from './steps.ts';
import { ACCOUNTS_AT_ONCE, timelyMoneyOf } from './timely.ts';

/** Says whether a step was booked for a loan, or why none can be. */
export type Collected = boolean | BankError;

type Planned = Settlement | BankError | null;
type Plan = (reading: Reading) => Promise<Planned>;

const WHAT = 'the collection';

/**
 * Lets instalments fall due, and takes what is payable on `day` from the current accounts, as far as
 * they have it. If that day is past, the payment still counts from it. A step rests on the loan's version
 * and never takes more than is payable, so any number of runners may do this at any time.
 *
 * The loans must be of one unit and of different borrowers, and fit one call.
 */
export async function collect(loans: readonly Loan[], day: Day): Promise<Collected[]> {
  const readings = await readLoans(loans);
  if (readings.some(needsAmendment) && (await enterVersion3(loans[0]!.institution)))
    return collect(loans, day);
  const collected = await book(readings, async (reading) =>
    collectionOf(reading, day, await mostBesideOthers(reading, day)),
  );
  return collected.map((outcome, i) => uncollectable(readings[i]!) ?? outcome);
}

/**
 * Works as `collect` for instalments that fell due on a closed day, with the money that has come during
 * that day. It must precede the collection of the next day.
 */
export async function collectTimely(loans: readonly Loan[], day: Day): Promise<Collected[]> {
  const readings = await readLoans(loans);
  const money = await timelyMoneyOf(readings, day);
  const isAmended = Number.isFinite(readings[0]!.amendedOn);
  if (money.size > 0 && !isAmended && (await enterVersion3(loans[0]!.institution)))
    return collectTimely(loans, day);
  return book(readings, async (reading) => {
    // Another runner or a repayment may have been first.
    const left = readings.includes(reading) ? money : await timelyMoneyOf([reading], day);
    const most = left.get(reading.history.loan);
    return isAmended && most !== undefined ? collectionOf(reading, day, most) : null;
  });
}

/** True if the books lack version 3, and its rules may matter to the loan before any order comes. */
function needsAmendment(reading: Reading): boolean {
  const { history, today, amendedOn } = reading;
  if (Number.isFinite(amendedOn)) return false;
  const hasComingTerms = standingIn(history.steps).some(({ change, day }) => change && day > today);
  return hasComingTerms || termsNeedAmendment(reading);
}

async function book(readings: readonly Reading[], plan: Plan): Promise<Collected[]> {
  const loans = readings.map(({ history }) => history.loan);
  const settlements: Planned[] = [];
  await inParallel([...readings.keys()], ACCOUNTS_AT_ONCE, async (i) => {
    settlements[i] = await plan(readings[i]!);
  });
  const memos: NewAccount[] = [];
  const chains = settlements.map((settled, i) => {
    if (settled === null || settled instanceof BankError) return [];
    const { history, accounts } = readings[i]!;
    const { loan, version } = history;
    memos.push(...missingMemoAccounts(loan, settled.transfers, accounts));
    return chain([{ ...settled.mark, id: firstIdOfVersion(loan, version) }, ...settled.transfers]);
  });
  const { client } = loans[0]!.institution;
  const created = memos.length === 0 ? [] : await client.createAccounts(memos);
  for (const [i, memo] of memos.entries())
    if (!created[i]!.ok) await createSpare(client, `the borrower's account ${memo.code}`, [memo]);
  const all = chains.flat();
  const results = all.length === 0 ? [] : await client.createTransfers(all);
  const collected: Collected[] = [];
  let at = 0;
  for (const [i, { length }] of chains.entries()) {
    const isBooked = length > 0 && results[at]!.status === 'created';
    const isDone = isBooked || settlements[i] === null;
    collected.push(isDone ? isBooked : await collectAlone(loans[i]!, plan));
    at += length;
  }
  return collected;
}

/** Gives those of the loans whose current accounts have money, even under a block of debits, or are closed. `collect` reports both. */
export async function withFunds(loans: readonly Loan[]): Promise<Loan[]> {
  const ids = loans.map((loan) => loan.account('current'));
  const accounts = await loans[0]!.institution.client.lookupAccounts(ids);
  const isFunded = (one: Account) =>
    availableOf({ ...one, flags: 0 }) > 0n || one.flags & AccountFlag.closed;
  const funded = new Set(accounts.filter(isFunded).map(({ id }) => id));
  return loans.filter((_, i) => funded.has(ids[i]!));
}

/** Names what a closed account keeps unpaid, or a block of debits although the money is there. */
function uncollectable(reading: Reading): BankError | null {
  const { history, accounts, today } = reading;
  const { loan, steps } = history;
  const current = accounts.find(({ id }) => id === loan.account('current'))!;
  const isClosed = (current.flags & AccountFlag.closed) !== 0;
  const isFrozen =
    (current.flags & AccountFlag.debitsBlocked) !== 0 && availableOf({ ...current, flags: 0 }) > 0n;
  if (!isClosed && !isFrozen) return null;
  const { payable } = replay(history, reading, steps, today).course;
  if (payable === 0n) return null;
  const text = `${loan.institution.amountText(payable)} are due, and are collected when the current account`;
  return isClosed
    ? new BankError('account_closed', `${text} is opened again`)
    : new BankError('account_blocked', `${text} is free of its block`);
}

/** The batch has met another runner or a customer's order. */
function collectAlone(loan: Loan, plan: Plan): Promise<Collected> {
  return untilBooked<Collected>(WHAT, async () => {
    const reading = await readLoan(loan);
    const settled = await plan(reading);
    if (settled === null) return false;
    if (settled instanceof BankError)
      return (await isCurrent(reading)) ? postponed(reading, settled) : null;
    await createMemoAccounts(loan, settled.transfers, reading.accounts);
    const results = await sendMark(
      loan,
      reading.history.version,
      [settled.mark, ...settled.transfers],
      0,
    );
    const reason = reasonOf(results);
    if (reason === 'created') return true;
    const mayPass = /^(exists|exceeds_)|_blocked$/.test(reason);
    return mayPass ? null : postponed(reading, refused(WHAT, results));
  }).catch((error: unknown) => {
    if (isRefusal(error)) return error;
    throw error;
  });
}

/**
 * The daily work comes back only to loans with something on their account for what is overdue. So a
 * refused collection books that alone, by a step that leaves the loan on the day of the step before.
 */
async function postponed(reading: Reading, refusal: BankError): Promise<BankError> {
  const { history, today, accounts } = reading;
  const { loan, steps, version } = history;
  const memo = memoTransfer(
    reading,
    'overdue',
    replay(history, reading, steps, today).course.payable,
  );
  if (memo.amount === 0n || memo.debitAccountId !== loan.account('overdue')) return refusal;
  const day = lastDayOf(history);
  const step = userDataOfStep({ kind: 'collection', day, amount: 0n, bookedOn: day });
  await createMemoAccounts(loan, [memo], accounts);
  await sendMark(loan, version, [{ ...markOf(loan, version), ...step }, memo], 0);
  return refusal;
}

async function readLoans(loans: readonly Loan[]): Promise<Reading[]> {
  const { institution } = loans[0]!;
  const newest = await readNewestSteps(loans);
  const present: Present = await institution.present();
  const later = institution.version < 2 ? [] : (['suspense', 'ownTerms'] as const);
  const names = ['current', 'feesDue', 'overdue', ...later] as const;
  const ids = loans.map((loan) => names.map((name) => loan.account(name)));
  const [uncharged, found] = await Promise.all([
    unchargedOf(loans, present.today),
    institution.client.lookupAccounts(ids.flat()),
  ]);
  const histories = await completed(
    newest,
    uncharged.map(({ principal }) => balanceOf(principal)),
  );
  const byId = new Map(found.map((account) => [account.id, account]));
  const pricings = await Promise.all(
    histories.map(({ loan, accruals }) => pricingOf(loan, accruals, present.today)),
  );
  return histories.map((history, i) => {
    const [current, fees, ...memos] = ids[i]!.map((id) => byId.get(id));
    if (!current || !fees) throw unseen(current ? BorrowerCode.feesDue : BorrowerCode.current);
    const accounts = [
      current,
      fees,
      uncharged[i]!.interestDue,
      ...memos.filter((one) => one !== undefined),
    ];
    // A whole history is read last. If it has grown meanwhile, the old version makes the chain fail.
    const version = newest[i]!.version;
    return {
      ...present,
      history: { ...history, version },
      uncharged: uncharged[i]!,
      pricing: pricings[i]!,
      accounts,
    };
  });
}

function collectionOf(reading: Reading, day: Day, most = STEP_AMOUNT_MAX): Planned {
  const { history, accounts, today } = reading;
  const { loan, steps } = history;
  const bookedOn = lastDayOf(history);
  // A checkpoint says that nothing was payable after it.
  if (history.principal !== undefined && bookedOn >= day) return null;
  const current = accounts.find(({ id }) => id === loan.account('current'))!;
  const settled = settle(reading, ({ payable }, isBehind) => {
    const then = day === today ? payable : replay(history, reading, steps, day).course.payable;
    const amount = [then, payable, most, STEP_AMOUNT_MAX].reduce(min, availableOf(current));
    return amount > 0n || isBehind ? { kind: 'collection', day, amount } : null;
  });
  if (settled === null || settled instanceof BankError) return settled;
  const moving = settled.transfers.filter(({ amount }) => amount > 0n);
  const transfers =
    blockOn(WHAT, moving, accounts) ?? withinFunds(loan, -unreservedOf(current), settled.transfers);
  return transfers instanceof BankError ? transfers : { ...settled, transfers };
}
