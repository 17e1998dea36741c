import type { AccountTransfers } from '../../client/index.ts';
import { BorrowerCode, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { unseen } from '../basics/error.ts';
import type { Present } from '../institution/institution.ts';
import type { Loan } from '../loans/loan.ts';
import type { Version } from '../loans/version.ts';
import type { Agreement } from '../schedule/agreement.ts';
import { Course, type Debts } from '../schedule/course.ts';
import { min } from '../schedule/size.ts';
import { agreementOf, ratesOf } from './agreement.ts';
import { isPayment, type NewStep, principalCheckOf, type Step, stepsIn } from './steps.ts';

export interface History {
  readonly loan: Loan;
  readonly agreement: Agreement;
  /** The next step books this version. */
  readonly version: Version;
  /** These are in the order of booking. */
  readonly steps: readonly Step[];
  /** If this is set, the only step is a checkpoint, and the loan had this principal after it. */
  readonly principal?: bigint;
}

/** A payment that stands has paid these debts, as the loan is worked out now. */
export interface Payment extends Step, Debts {}

export async function readHistory(loan: Loan): Promise<History> {
  const page = await loan.institution.client.accountTransfers(loan.account('undrawn'));
  return wholeHistory(loan, page);
}

/** Reads only the newest step of each loan. They must be of one unit, and fit one call. */
export async function readNewestSteps(loans: readonly Loan[]): Promise<History[]> {
  const query = { code: TransferCode.turn, reversed: true, limit: 1 };
  const ids = loans.map((loan) => loan.account('undrawn'));
  const pages = await loans[0]!.institution.client.statementPages(ids, query);
  if (pages.length < ids.length) throw unseen(BorrowerCode.undrawn);
  return loans.map((loan, i) => historyIn(loan, pages[i]!));
}

/**
 * Gives histories that are good for telling and collecting what is due. A loan whose newest step is
 * its draw, or a checkpoint that fits its principal, needs no further read.
 */
export async function completed(
  newest: readonly History[],
  principals: readonly bigint[],
): Promise<History[]> {
  const short = newest.map((history, i): History | null => {
    const [step, principal] = [history.steps[0], principals[i]!];
    if (step?.kind === 'draw' && step.version === 0) return history;
    const fits = step?.checkpoint?.principalCheck === principalCheckOf(principal);
    return fits ? { ...history, principal } : null;
  });
  const others = newest.filter((_, i) => short[i] === null).map(({ loan }) => loan);
  const ids = others.map((loan) => loan.account('undrawn'));
  const pages = ids.length === 0 ? [] : await others[0]!.institution.client.statementPages(ids, {});
  const whole: History[] = [];
  for (const [i, loan] of others.entries()) whole.push(await wholeHistory(loan, pages[i]!));
  return short.map((history) => history ?? whole.shift()!);
}

/** The newest step took the books to the start of this day. */
export function lastDayOf({ steps }: History): Day {
  return steps.at(-1)?.bookedOn ?? 0;
}

/** Works the loan out up to and including a day, from those of these steps that count by then. */
export function replay(
  { loan, agreement, principal }: History,
  { terms, revisedOn }: Present,
  steps: readonly Step[],
  day: Day,
): { course: Course; payments: Payment[] } {
  const rates = ratesOf(loan, terms);
  const resumed = principal === undefined ? undefined : steps[0]!;
  const draw = steps.find(({ kind }) => kind === 'draw');
  const course = resumed
    ? new Course(agreement, rates, resumed.day, principal!, resumed.checkpoint, revisedOn)
    : new Course(
        agreement,
        rates,
        draw?.day ?? agreement.start,
        draw?.amount ?? 0n,
        null,
        revisedOn,
      );
  const reversals = steps.filter(({ kind }) => kind === 'reversal');
  const reversed = new Set(reversals.map(({ amount }) => Number(amount)));
  const standing = steps.filter(
    (one) => one !== resumed && one.day <= day && !reversed.has(one.version),
  );
  const payments: Payment[] = [];
  for (const step of standing.sort((a, b) => a.day - b.day)) {
    course.advanceTo(step.day);
    // A repayment that came before the payout has found only fees to pay.
    const isTooEarly =
      isPayment(step) && draw && step.version < draw.version && step.day <= draw.day;
    const amount = isTooEarly ? min(step.amount, course.owed.fees) : step.amount;
    const paid = take(course, isTooEarly ? { ...step, amount } : step);
    if (paid !== null && isPayment(step)) payments.push({ ...step, ...paid });
  }
  course.advanceTo(day);
  return { course, payments };
}

/** Applies a step of the course's present day, and gives what it has paid. A write-off pays all. */
export function take(course: Course, step: NewStep): Debts | null {
  if (step.kind === 'fee') course.chargeFee(step.amount);
  if (step.kind === 'write-off') return course.pay(course.payOff);
  return isPayment(step) ? course.pay(step.amount) : null;
}

async function wholeHistory(loan: Loan, first: AccountTransfers): Promise<History> {
  const { client } = loan.institution;
  const transfers = [...first.transfers];
  for (let pageToken = first.nextPageToken; pageToken !== null; ) {
    const page = await client.accountTransfers(first.account.id, { pageToken });
    transfers.push(...page.transfers);
    pageToken = page.nextPageToken;
  }
  return historyIn(loan, { ...first, transfers });
}

function historyIn(loan: Loan, { account, transfers }: AccountTransfers): History {
  const steps = stepsIn(loan, transfers);
  const version = { number: (steps.at(-1)?.version ?? -1) + 1, undrawn: account };
  return { loan, agreement: agreementOf(loan, account), version, steps };
}
