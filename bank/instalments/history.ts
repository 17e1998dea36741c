import type { AccountTransfers } from '../../client/index.ts';
import { BorrowerCode, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { unseen } from '../basics/error.ts';
import type { Present } from '../institution/institution.ts';
import { dueDay, indexOn } from '../interest/periods.ts';
import type { Loan } from '../loans/loan.ts';
import type { Version } from '../loans/version.ts';
import type { Agreement } from '../schedule/agreement.ts';
import { Amortization, type Debts } from '../schedule/amortization.ts';
import type { TakenOver } from '../schedule/beginning.ts';
import { min } from '../schedule/size.ts';
import { type Accrual, accrualsIn } from './accruals.ts';
import { agreementOf, ratesOf } from './agreement.ts';
import {
  type Imported,
  isPayment,
  payoutIn,
  principalCheckOf,
  type Step,
  standingIn,
  stepsIn,
} from './steps.ts';

export interface History {
  readonly loan: Loan;
  readonly agreement: Agreement;
  /** The next step books this version. */
  readonly version: Version;
  /** These are in the order of booking. */
  readonly steps: readonly Step[];
  /** If this is set, the only step is a checkpoint, and the loan had this principal after it. */
  readonly principal?: bigint;
  /** A loan that has any of these gets no checkpoints. */
  readonly accruals: readonly Accrual[];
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
  present: Present,
  steps: readonly Step[],
  day: Day,
): { course: Amortization; payments: Payment[] } {
  const standing = standingIn(steps);
  const rates = ratesOf(loan, present, standing);
  const resumed = principal === undefined ? undefined : steps[0]!;
  const draw = payoutIn(steps);
  const isAhead = (step: Step) => step.day > step.bookedOn;
  const beginning = {
    checkpoint: resumed?.checkpoint,
    revisedOn: present.revisedOn,
    amendedOn: present.amendedOn,
    coming: standing
      .filter(isAhead)
      .flatMap(({ change }) => change ?? [])
      .sort((a, b) => a.day - b.day),
    takenOver: draw?.imported && takenOverOf(agreement, draw.imported, draw.day),
  };
  const first = resumed?.day ?? (draw?.kind === 'draw' ? draw.day : agreement.start);
  const course = new Amortization(
    agreement,
    rates,
    first,
    principal ?? draw?.amount ?? 0n,
    beginning,
  );
  const counting = standing
    .flatMap(partsOf)
    .filter((one) => one !== resumed && one.day <= day && !(one.change && isAhead(one)));
  const payments: Payment[] = [];
  for (const step of counting.sort((a, b) => a.day - b.day)) {
    course.advanceTo(step.day);
    // A repayment that came before the payout has found only fees to pay.
    const isTooEarly =
      isPayment(step) && draw && step.version < draw.version && step.day <= draw.day;
    const amount = isTooEarly ? min(step.amount, course.owed.fees) : step.amount;
    const paid = take(course, isTooEarly ? { ...step, amount } : step);
    if (paid !== null) payments.push({ ...step, ...paid });
  }
  course.advanceTo(day);
  return { course, payments };
}

/** A repayment with money that was there by a due day counts as two. */
function partsOf(step: Step): Step[] {
  const timely = isPayment(step) ? step.shares?.[0] : undefined;
  if (timely === undefined) return [step];
  const { change: _, ...payment } = step;
  return [
    { ...payment, day: timely.key, amount: timely.amount },
    { ...step, amount: step.amount - timely.amount },
  ];
}

/** Applies a step of the course's present day, and gives what a payment has paid. */
export function take(course: Amortization, step: Step): Debts | null {
  const { kind, amount, change, shares, isAmended } = step;
  if (isAmended) course.amend();
  if (kind === 'fee') course.chargeFee(amount);
  if (kind === 'write-off') course.writeOff();
  // A waiver of release 0.4.0 takes whichever fees are owed.
  if (kind === 'waiver of fees')
    course.relieve('waived', shares ?? course.fees.sharesOf('waived', amount));
  if (kind === 'refund') course.relieve('refunded', shares!);
  if (kind === 'waiver of interest') course.waiveInterest(amount);
  const paid = isPayment(step) ? course.pay(amount) : null;
  // So a backdated payment takes a late fee away, and nothing that is backdated adds one for the past.
  if (kind === 'collection') course.chargeLateFees();
  if (change !== undefined) course.change(change, isAmended);
  return paid;
}

/** The arrears are shared evenly among the due days since their first. */
function takenOverOf(agreement: Agreement, imported: Imported, day: Day): TakenOver {
  const { instalment: size, arrears: all, arrearsInterest, fees } = imported;
  const since = Number(imported.arrearsSince);
  const dues = all === 0n ? [] : [since];
  for (let number = indexOn(agreement, since) + 1; all > 0n && number <= 0; number += 1)
    if (dueDay(agreement, number) <= day) dues.push(dueDay(agreement, number));
  const shareOf = (amount: bigint, i: number) =>
    (amount * BigInt(i + 1)) / BigInt(dues.length) - (amount * BigInt(i)) / BigInt(dues.length);
  const arrears = dues.map((due, i) => ({
    due,
    principal: shareOf(all - arrearsInterest, i),
    interest: shareOf(arrearsInterest, i),
  }));
  return { day, arrears, fees, size };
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
  return {
    loan,
    agreement: agreementOf(loan, account),
    version,
    steps,
    accruals: accrualsIn(transfers),
  };
}
