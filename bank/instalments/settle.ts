import { type Account, formatId, type NewTransfer } from '../../client/index.ts';
import { debitBalance, TransferCode } from '../basics/chart.ts';
import { withDay } from '../basics/derived-id.ts';
import { BankError } from '../basics/error.ts';
import type { Institution, Present } from '../institution/institution.ts';
import { chargeableOf, type Pricing, rateOf, UNIT_PARTS } from '../interest/accrual.ts';
import { DEBTS, termsOn } from '../interest/terms.ts';
import { userDataOf } from '../loans/charged.ts';
import { claimTransfer } from '../loans/claim.ts';
import { ACCOUNT_OF_DEBT, type Loan } from '../loans/loan.ts';
import { balanceOf, type Uncharged } from '../loans/uncharged.ts';
import { markOf } from '../loans/version.ts';
import { INCOME_OF_DEBT, refundTransfers, waivedTransfer } from '../loans/waiver.ts';
import type { Amortization, Debts } from '../schedule/amortization.ts';
import type { Share } from '../schedule/fees.ts';
import type { Earnings } from '../schedule/lateness.ts';
import { accrualTransfer } from './accruals.ts';
import { ratesOf } from './agreement.ts';
import { type History, lastDayOf, replay, take } from './history.ts';
import {
  isPayment,
  type NewStep,
  principalCheckOf,
  rowsOfFigures,
  type Step,
  standingIn,
  userDataOfStep,
} from './steps.ts';

/** A step rests on this. All but the history were read after it. */
export interface Reading extends Present {
  readonly history: History;
  readonly uncharged: Uncharged;
  /** The daily totals have accrued the loan's interest by this. */
  readonly pricing: Pricing;
  /** These are the current account, that for fees, and the memo accounts that exist. */
  readonly accounts: readonly Account[];
  /** An order that `takesTimely` is told of this money, which was there by the due day in its key. */
  readonly timely?: Share | undefined;
}

export interface Settlement {
  readonly step: NewStep;
  readonly mark: NewTransfer;
  readonly transfers: NewTransfer[];
}

/** A charge's user data can keep no more minor units back. */
const KEPT_MAX = 2n ** 50n;

/** The books follow these figures of a course. Each only grows, unless something is taken back. */
interface Tally extends Record<'paid' | 'shifted' | 'waived' | 'lost', Debts> {
  /** Interest counts as charged once it has fallen due, or is settled ahead. */
  readonly interest: bigint;
  readonly lateCharges: bigint;
  readonly refunded: bigint;
  readonly capitalised: bigint;
  /** This much was taken out of the income, and so much of that was written off. */
  readonly suspended: Earnings;
  readonly lostSuspended: Earnings;
}

const EARNINGS = ['fees', 'interest'] as const;
/** These steps change the days before their own, or where the course begins. */
const REPLAYED: readonly NewStep['kind'][] = ['draw', 'import', 'reversal', 'repricing', 'change'];

/**
 * Gives the transfers that take the books to today, and through the step that `decide` names. That
 * sees the loan as of today, is told whether time alone has brought anything to book, and gives null if
 * there is nothing to do. The own transfers of a draw, an import and a fee are the caller's. Interest
 * that the totals have not accrued goes to the account `income`.
 */
export function settle(
  reading: Reading,
  decide: (course: Amortization, isBehind: boolean) => NewStep | BankError | null,
  income = reading.history.loan.institution.own('interestIncome'),
): Settlement | BankError | null {
  const { history, today } = reading;
  const { loan, steps, version, accruals } = history;
  let { course } = replay(history, reading, steps, lastDayOf(history));
  const mismatch = mismatchOf(reading, course.owed);
  if (mismatch !== null) return mismatch;
  const [was, { nextDue }] = [tallyOf(course), course];
  course.advanceTo(today);
  const hasNews =
    course.nextDue !== nextDue ||
    course.capitalised.interest !== was.capitalised ||
    course.shifted.fees !== was.shifted.fees;
  const isBehind =
    hasNews || course.lateFeesDue > 0n || accrualOf(reading, steps, course).length > 0;
  const step = decide(course, isBehind && course.payOff > 0n);
  if (step === null || step instanceof BankError) return step;
  const after = stepsAfter(reading, step);
  const isOfToday = step.day === today && !(isPayment(step) && step.shares);
  if (isOfToday && !REPLAYED.includes(step.kind)) take(course, after.at(-1)!);
  else course = courseAfter(reading, step);
  const accrual = accrualOf(reading, after, course);
  const isChanged = standingIn(after).some(({ change }) => change !== undefined);
  const hasOwnRate = (accrual[0]?.userData64 ?? BigInt((accruals.at(-1)?.rate ?? -1) + 1)) !== 0n;
  const is = tallyOf(course);
  const capitalised = is.capitalised - was.capitalised;
  const all = [
    ...rowsOfFigures(loan, TransferCode.feeShare, step.shares ?? []),
    // It lowers one debt and raises another, so it stands between all that do either.
    ...nonZero([
      loan.transfer(
        TransferCode.capitalised,
        loan.account('principal'),
        loan.account('interestDue'),
        capitalised,
      ),
    ]),
    ...chargeOf(reading, is.interest - was.interest, course.running, income),
    ...nonZero([
      ...transfersBetween(loan, was, is, step),
      memoTransfer(reading, 'overdue', course.payable),
      memoTransfer(reading, 'ownTerms', isChanged || hasOwnRate ? course.payOff : 0n),
    ]),
    ...accrual,
  ];
  // A checkpoint knows only the contract, and the rates that are in force.
  const isPlain =
    !isChanged &&
    accruals.length + accrual.length === 0 &&
    reading.backdated.every(({ to }) => to < today);
  const checkpoint =
    step.kind === 'collection' && step.day === today && isPlain ? course.checkpoint : null;
  const userData = userDataOfStep({
    ...after.at(-1)!,
    ...(checkpoint && {
      checkpoint: { ...checkpoint, principalCheck: principalCheckOf(course.owed.principal) },
    }),
  });
  return {
    step,
    mark: { ...markOf(loan, version), ...userData },
    transfers: debtsFirst(loan, all),
  };
}

/** Works the loan out up to today, with one more step. */
export function courseAfter(reading: Reading, step: NewStep): Amortization {
  return replay(reading.history, reading, stepsAfter(reading, step), reading.today).course;
}

export function stepsAfter({ history, today, amendedOn }: Reading, step: NewStep): Step[] {
  const booking = { bookedOn: today, isAmended: Number.isFinite(amendedOn) };
  return [...history.steps, { ...step, id: 0n, version: history.version.number, ...booking }];
}

function tallyOf({
  owed,
  paid,
  shifted,
  refunded,
  waived,
  lost,
  capitalised,
  lostSuspended,
  lateness,
  suspended: { fees, interest },
}: Amortization): Tally {
  return {
    ...{ paid: { ...paid }, shifted: { ...shifted }, waived: { ...waived }, lost: { ...lost } },
    interest: [owed, paid, waived, lost, capitalised].reduce((sum, one) => sum + one.interest, 0n),
    lateCharges: lateness.charged,
    refunded,
    capitalised: capitalised.interest,
    suspended: { fees: fees + lostSuspended.fees, interest: interest + lostSuspended.interest },
    lostSuspended: { ...lostSuspended },
  };
}

function transfersBetween(loan: Loan, was: Tally, is: Tally, { day }: NewStep): NewTransfer[] {
  const { loss, payment, returned, lateCharge, suspended } = TransferCode;
  const own = (name: Parameters<Institution['own']>[0]) => loan.institution.own(name);
  const lost = DEBTS.map((debt) => is.lost[debt] - was.lost[debt]);
  const ofDebts = DEBTS.flatMap((debt, i) => {
    const account = loan.account(ACCOUNT_OF_DEBT[debt]);
    const shifted = is.shifted[debt] - was.shifted[debt];
    const paid = is.paid[debt] - was.paid[debt] - shifted;
    return [
      // The current account may be blocked or overdrawn, and has no part in this.
      loan.transfer(TransferCode.shifted, own('feeIncome'), account, shifted),
      loan.transfer(paid < 0n ? returned : payment, loan.account('current'), account, paid),
      loan.transfer(loss, own('losses'), account, lost[i]!),
      // Statements show this as the value date.
    ].map((one) => ({ ...one, userData32: day }));
  });
  const suspense = loan.account('suspense');
  const ofSuspense = EARNINGS.flatMap((debt) => [
    loan.transfer(
      suspended,
      own(INCOME_OF_DEBT[debt]),
      suspense,
      is.suspended[debt] - was.suspended[debt],
    ),
    loan.transfer(
      suspended,
      suspense,
      own('losses'),
      is.lostSuspended[debt] - was.lostSuspended[debt],
    ),
  ]);
  const isDebit = ({ debitAccountId }: NewTransfer) => Number(debitAccountId === suspense);
  return [
    loan.transfer(
      lateCharge,
      loan.account('feesDue'),
      own('feeIncome'),
      is.lateCharges - was.lateCharges,
    ),
    ...ofDebts,
    ...refundTransfers(loan, is.refunded - was.refunded),
    ...EARNINGS.map((debt) => waivedTransfer(loan, debt, is.waived[debt] - was.waived[debt])),
    ...ofSuspense.sort((a, b) => isDebit(a) - isDebit(b)),
    claimTransfer(
      loan,
      lost.reduce((a, b) => a + b),
    ),
  ];
}

function nonZero(transfers: readonly NewTransfer[]): NewTransfer[] {
  return transfers.filter(({ amount }) => amount > 0n);
}

/** Gives the transfer that tells the totals of today's rate, unless they have it. */
function accrualOf(reading: Reading, steps: readonly Step[], course: Amortization): NewTransfer[] {
  const {
    history: { loan, accruals },
    terms,
    today,
  } = reading;
  const found = termsOn(terms, loan.contract.product, today);
  if (found === undefined || course.owed.principal === 0n) return [];
  const rates = ratesOf(loan, reading, standingIn(steps));
  const own = course.accrues ? rates.findLast(({ from }) => from <= today)!.rate : 0;
  const rate = own === rateOf(found, loan.contract) ? null : own;
  return rate === (accruals.at(-1)?.rate ?? null) ? [] : [accrualTransfer(loan, rate)];
}

/** No debt may go below 0 on the way, so what raises one comes first. */
function debtsFirst(loan: Loan, transfers: readonly NewTransfer[]): NewTransfer[] {
  const debts = DEBTS.map((debt) => loan.account(ACCOUNT_OF_DEBT[debt]));
  const lowers = ({ creditAccountId }: NewTransfer) => Number(debts.includes(creditAccountId));
  return transfers.toSorted((a, b) => lowers(a) - lowers(b));
}

/**
 * The daily totals have accrued interest on the principal as it was booked. The borrower's differs
 * from that by rounding, and by all that was backdated. So the charge clears what was accrued, but for
 * the interest that is `running`, and whole units of the difference go to the income.
 */
function chargeOf(
  { history: { loan }, uncharged: { charged, principal }, pricing, terms, today }: Reading,
  amount: bigint,
  running: bigint,
  income: bigint,
): NewTransfer[] {
  const first = charged.through + 1;
  const accrued = charged.dropped + chargeableOf(terms, pricing, principal, first, today - 1);
  const rest = accrued - amount * UNIT_PARTS;
  const excess = (rest - (running < KEPT_MAX ? running : 0n) * UNIT_PARTS) / UNIT_PARTS;
  if (first === today && amount === 0n && excess === 0n) return [];
  const [due, cleared] = [loan.account('interestDue'), amount + excess];
  const accruedId = loan.institution.own('accrued');
  const charge = loan.transfer(TransferCode.charge, due, accruedId, cleared < 0n ? 0n : cleared);
  const next = { through: today - 1, carried: 0n, dropped: rest - excess * UNIT_PARTS };
  return [
    { ...charge, ...userDataOf(first, next), id: withDay(charge.id, first) },
    ...(cleared < 0n ? [loan.transfer(TransferCode.adjustment, due, accruedId, cleared)] : []),
    ...(excess === 0n ? [] : [loan.transfer(TransferCode.adjustment, due, income, -excess)]),
  ];
}

/** Brings one of the loan's memo accounts to this balance. */
export function memoTransfer(
  { history: { loan }, accounts }: Reading,
  name: 'overdue' | 'ownTerms',
  balance: bigint,
): NewTransfer {
  const [memo, contra] = [loan.account(name), loan.institution.own('arrearsContra')];
  const account = accounts.find(({ id }) => id === memo);
  const change = balance - (account === undefined ? 0n : debitBalance(account));
  return loan.transfer(TransferCode.memo, memo, contra, change);
}

/** The schedule knows only the steps, so no other program may change what is owed. */
function mismatchOf(
  { history: { loan }, uncharged, accounts }: Reading,
  owed: Debts,
): BankError | null {
  const booked = {
    fees: debitBalance(accounts.find(({ id }) => id === loan.account('feesDue'))!),
    interest: debitBalance(uncharged.interestDue),
    principal: balanceOf(uncharged.principal),
  };
  const debt = DEBTS.find((one) => booked[one] !== owed[one]);
  if (debt === undefined) return null;
  const text = (minor: bigint) => loan.institution.amountText(minor);
  return new BankError(
    'loan_differs',
    `loan: account ${formatId(loan.account(ACCOUNT_OF_DEBT[debt]))} has ${text(booked[debt])} of ${debt}, and the schedule ${text(owed[debt])}; reverse what another program has booked there`,
  );
}
