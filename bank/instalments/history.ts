import assert from 'node:assert/strict';
import type { AccountTransfers } from '../../client/index.ts';
import { min } from '../basics/bigint.ts';
import { BorrowerCode, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { unseen } from '../basics/error.ts';
import type { Present } from '../institution/institution.ts';
import { dueDay, indexOn } from '../interest/periods.ts';
import type { Debts } from '../interest/terms.ts';
import type { Loan } from '../loans/loan.ts';
import type { Version } from '../loans/version.ts';
import type { Agreement } from '../schedule/agreement.ts';
import { Amortization } from '../schedule/amortization.ts';
import type { TakenOver } from '../schedule/beginning.ts';
import { chargeLateFees } from '../schedule/late-charges.ts';
import { type Accrual, accrualsIn } from './accruals.ts';
import { agreementOf, ratesOf } from './agreement.ts';
import {
  eventsIn,
  eventsInForce,
  type Imported,
  isPayment,
  type LoanEvent,
  payoutIn,
  principalCheckOf,
} from './steps.ts';

export interface History {
  readonly loan: Loan;
  readonly agreement: Agreement;
  /** The next step books this version. */
  readonly version: Version;
  /** These are in the order of booking. */
  readonly events: readonly LoanEvent[];
  /** If this is set, the only step is a checkpoint, and the loan had this principal after it. */
  readonly principal?: bigint;
  /** A loan that has any of these gets no checkpoints. */
  readonly accruals: readonly Accrual[];
}

/** A payment that stands has paid these debts, as the loan is worked out now. */
export interface Payment extends LoanEvent, Debts {}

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
    const [event, principal] = [history.events[0], principals[i]!];
    if (event?.kind === 'draw' && event.version === 0) return history;
    const fits = event?.checkpoint?.principalCheck === principalCheckOf(principal);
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
export function lastDayOf({ events }: History): Day {
  return events.at(-1)?.bookedOn ?? 0;
}

/** Works the loan out up to and including a day, from those of these steps that count by then. */
export function replay(
  { loan, agreement, principal }: History,
  present: Present,
  events: readonly LoanEvent[],
  day: Day,
): { amortization: Amortization; payments: Payment[] } {
  const inForce = eventsInForce(events);
  const rates = ratesOf(loan, present, inForce);
  const resumed = principal === undefined ? undefined : events[0]!;
  const draw = payoutIn(events);
  const isAhead = (event: LoanEvent) => event.day > event.bookedOn;
  const beginning = {
    checkpoint: resumed?.checkpoint,
    rulesV2From: present.rulesV2From,
    rulesV3From: present.rulesV3From,
    coming: inForce
      .filter(isAhead)
      .flatMap(({ change }) => change ?? [])
      .sort((a, b) => a.day - b.day),
    takenOver: draw?.imported && takenOverOf(agreement, draw.imported, draw.day),
  };
  const first = resumed?.day ?? (draw?.kind === 'draw' ? draw.day : agreement.start);
  const opening = principal ?? draw?.amount ?? 0n;
  const amortization = new Amortization(agreement, rates, first, opening, beginning);
  const counting = inForce
    .flatMap(partsOf)
    .filter((one) => one !== resumed && one.day <= day && !(one.change && isAhead(one)));
  const payments: Payment[] = [];
  for (const event of counting.sort((a, b) => a.day - b.day)) {
    amortization.advanceTo(event.day);
    // A repayment that came before the payout has found only fees to pay.
    const isTooEarly =
      isPayment(event) && draw && event.version < draw.version && event.day <= draw.day;
    const amount = isTooEarly ? min(event.amount, amortization.owed.fees) : event.amount;
    const paid = applyEvent(amortization, isTooEarly ? { ...event, amount } : event);
    if (paid !== null) payments.push({ ...event, ...paid });
  }
  amortization.advanceTo(day);
  return { amortization, payments };
}

/** A repayment with money that was there by a due day counts as two. */
function partsOf(event: LoanEvent): LoanEvent[] {
  const timely = isPayment(event) ? event.shares?.[0] : undefined;
  if (timely === undefined) return [event];
  const { change: _, ...payment } = event;
  return [
    { ...payment, day: timely.key, amount: timely.amount },
    { ...event, amount: event.amount - timely.amount },
  ];
}

/** Applies a step of the course's present day, and gives what a payment has paid. */
export function applyEvent(amortization: Amortization, event: LoanEvent): Debts | null {
  const { kind, amount, change, shares, isV3 } = event;
  assert(
    amortization.day >= event.day,
    'a loan is advanced to the day of an event before it applies',
  );
  if (isV3) amortization.markV3();
  if (kind === 'fee') amortization.chargeFee(amount);
  if (kind === 'write-off') amortization.writeOff();
  // A waiver of release 0.4.0 takes whichever fees are owed.
  if (kind === 'waiver of fees')
    amortization.relieve('waived', shares ?? amortization.fees.sharesOf('waived', amount));
  if (kind === 'refund') amortization.relieve('refunded', shares!);
  if (kind === 'waiver of interest') amortization.waiveInterest(amount);
  const paid = isPayment(event) ? amortization.pay(amount) : null;
  // So a backdated payment takes a late fee away, and nothing that is backdated adds one for the past.
  if (kind === 'collection') chargeLateFees(amortization);
  if (change !== undefined) amortization.change(change, isV3);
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
  const events = eventsIn(loan, transfers);
  const version = { number: (events.at(-1)?.version ?? -1) + 1, undrawn: account };
  const agreement = agreementOf(loan, account);
  return { loan, agreement, version, events, accruals: accrualsIn(transfers) };
}
