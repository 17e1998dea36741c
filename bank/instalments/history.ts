import assert from 'node:assert/strict';
import type { AccountTransfers } from '../../client/index.ts';
import { min } from '../basics/bigint.ts';
import { BorrowerCode, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { hiddenCode } from '../basics/error.ts';
import type { BankState } from '../institution/institution.ts';
import { dueDay, indexOn } from '../interest/periods.ts';
import type { Debts } from '../interest/terms.ts';
import type { Loan } from '../loans/loan.ts';
import type { LoanVersion } from '../loans/version.ts';
import type { Agreement } from '../schedule/agreement.ts';
import { Amortization } from '../schedule/amortization.ts';
import { chargeLateFees } from '../schedule/late-charges.ts';
import type { ImportedState } from '../schedule/start-options.ts';
import { type AccrualRate, accrualsIn } from './accruals.ts';
import { agreementOf, ratesOf } from './agreement.ts';
import {
  eventsIn,
  eventsInForce,
  type ImportDetails,
  isPayment,
  type LoanEvent,
  payoutIn,
  principalCheckOf,
} from './events.ts';

/**
 * An event-sourced instalment loan: its agreement and booked events. Its state is computed by
 * replaying them.
 */
export interface LoanHistory {
  readonly loan: Loan;
  readonly agreement: Agreement;
  /** The version number that the loan's next event must claim (optimistic concurrency). */
  readonly version: LoanVersion;
  /** The loan's events in the order of booking, including reversed ones. */
  readonly events: readonly LoanEvent[];
  /**
   * The principal owed, if `events` holds only the newest event, with a snapshot of the loan to
   * resume from. Undefined if `events` is the full history.
   */
  readonly principal?: bigint;
  /**
   * Overrides of the rate at which end-of-day processing accrues the loan's interest, as for
   * non-accrual. A loan with any is always replayed in full, never from a snapshot.
   */
  readonly accruals: readonly AccrualRate[];
}

/**
 * A repayment or collection that is not reversed, with its allocation to fees, interest and
 * principal. A later backdated event can change that allocation.
 */
export interface LoanPayment extends LoanEvent, Debts {}

export async function readHistory(loan: Loan): Promise<LoanHistory> {
  const page = await loan.institution.client.accountTransfers(loan.account('undrawn'));
  return wholeHistory(loan, page);
}

/**
 * Reads only the newest event of each instalment loan. The loans must be in one unit, and fit one
 * request.
 */
export async function readNewestEvents(loans: readonly Loan[]): Promise<LoanHistory[]> {
  const query = { code: TransferCode.turn, reversed: true, limit: 1 };
  const ids = loans.map((loan) => loan.account('undrawn'));
  const pages = await loans[0]!.institution.client.statementPages(ids, query);
  if (pages.length < ids.length) throw hiddenCode(BorrowerCode.undrawn);
  return loans.map((loan, i) => historyIn(loan, pages[i]!));
}

/**
 * Given histories with only each loan's newest event, returns ones that suffice to report and
 * collect what is due. It reads the full history, unless that event is the initial payout, or has a
 * snapshot (checkpoint) that matches the loan's principal balance in `principals`.
 */
export async function completeHistories(
  newest: readonly LoanHistory[],
  principals: readonly bigint[],
): Promise<LoanHistory[]> {
  const short = newest.map((history, i): LoanHistory | null => {
    const [event, principal] = [history.events[0], principals[i]!];
    if (event?.kind === 'draw' && event.version === 0) return history;
    const fits = event?.checkpoint?.principalCheck === principalCheckOf(principal);
    return fits ? { ...history, principal } : null;
  });
  const others = newest.filter((_, i) => short[i] === null).map(({ loan }) => loan);
  const ids = others.map((loan) => loan.account('undrawn'));
  const pages = ids.length === 0 ? [] : await others[0]!.institution.client.statementPages(ids, {});
  const whole: LoanHistory[] = [];
  for (const [i, loan] of others.entries()) whole.push(await wholeHistory(loan, pages[i]!));
  return short.map((history) => history ?? whole.shift()!);
}

/** Returns the business day on which the loan's newest event was booked, or 0 if there is none. */
export function lastDayOf({ events }: LoanHistory): Day {
  return events.at(-1)?.bookedOn ?? 0;
}

/**
 * Computes an instalment loan up to and including `day`, by applying `events` in the order of their
 * value dates. Reversed and later events are skipped. Also returns each payment's allocation.
 */
export function replay(
  { loan, agreement, principal }: LoanHistory,
  present: BankState,
  events: readonly LoanEvent[],
  day: Day,
): { amortization: Amortization; payments: LoanPayment[] } {
  const inForce = eventsInForce(events);
  const rates = ratesOf(loan, present, inForce);
  const resumed = principal === undefined ? undefined : events[0]!;
  const draw = payoutIn(events);
  const isAhead = (event: LoanEvent) => event.day > event.bookedOn;
  const beginning = {
    checkpoint: resumed?.checkpoint,
    rulesV2From: present.rulesV2From,
    rulesV3From: present.rulesV3From,
    rulesV4From: present.rulesV4From,
    futureTerms: inForce
      .filter(isAhead)
      .flatMap(({ change }) => change ?? [])
      .sort((a, b) => a.day - b.day),
    imported: draw?.imported && importedStateOf(agreement, draw.imported, draw.day),
  };
  const first = resumed?.day ?? (draw?.kind === 'draw' ? draw.day : agreement.start);
  const opening = principal ?? draw?.amount ?? 0n;
  const amortization = new Amortization(agreement, rates, first, opening, beginning);
  const counting = inForce
    .flatMap(splitByDay)
    .filter((one) => one !== resumed && one.day <= day && !(one.change && isAhead(one)));
  const payments: LoanPayment[] = [];
  for (const event of counting.sort((a, b) => a.day - b.day)) {
    amortization.advanceTo(event.day);
    // A repayment that came before the payout could pay only fees.
    const isTooEarly =
      isPayment(event) && draw && event.version < draw.version && event.day <= draw.day;
    const amount = isTooEarly ? min(event.amount, amortization.owed.fees) : event.amount;
    const paid = applyEvent(amortization, isTooEarly ? { ...event, amount } : event);
    if (paid !== null) payments.push({ ...event, ...paid });
  }
  amortization.advanceTo(day);
  return { amortization, payments };
}

/**
 * Splits a repayment into two if part of its money had arrived by an earlier due day, and counts
 * from then. Returns other events unchanged.
 */
function splitByDay(event: LoanEvent): LoanEvent[] {
  const onTime = isPayment(event) ? event.shares?.[0] : undefined;
  if (onTime === undefined) return [event];
  const { change: _, ...payment } = event;
  return [
    { ...payment, day: onTime.key, amount: onTime.amount },
    { ...event, amount: event.amount - onTime.amount },
  ];
}

/**
 * Applies one event to a loan that has been advanced to the event's day. Returns a payment's
 * allocation to the debts, or null for other events.
 */
export function applyEvent(amortization: Amortization, event: LoanEvent): Debts | null {
  const { kind, amount, change, shares, isV3 } = event;
  assert(
    amortization.day >= event.day,
    'an event is applied before the loan is advanced to its day',
  );
  if (isV3) amortization.markV3();
  if (kind === 'fee') amortization.chargeFee(amount);
  if (kind === 'write-off') amortization.writeOff();
  // A waiver booked by release 0.4.0 names no fees, and takes whichever are owed.
  if (kind === 'waiver of fees')
    amortization.waiveOrRefund('waived', shares ?? amortization.fees.sharesOf('waived', amount));
  if (kind === 'refund') amortization.waiveOrRefund('refunded', shares!);
  if (kind === 'waiver of interest') amortization.waiveInterest(amount);
  const paid = isPayment(event) ? amortization.pay(amount) : null;
  // Only collections charge late fees. So a backdated payment removes one, and no backdated event
  // adds one in the past.
  if (kind === 'collection') chargeLateFees(amortization);
  if (change !== undefined) amortization.change(change, isV3);
  return paid;
}

/**
 * Returns an imported loan's opening state. Its arrears are divided evenly among the due days since
 * the oldest unpaid one.
 */
function importedStateOf(agreement: Agreement, imported: ImportDetails, day: Day): ImportedState {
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
  return { day, arrears, fees, size, accrualOffset: BigInt.asIntN(128, imported.accrualOffset) };
}

async function wholeHistory(loan: Loan, first: AccountTransfers): Promise<LoanHistory> {
  const { client } = loan.institution;
  const transfers = [...first.transfers];
  for (let pageToken = first.nextPageToken; pageToken !== null;) {
    const page = await client.accountTransfers(first.account.id, { pageToken });
    transfers.push(...page.transfers);
    pageToken = page.nextPageToken;
  }
  return historyIn(loan, { ...first, transfers });
}

function historyIn(loan: Loan, { account, transfers }: AccountTransfers): LoanHistory {
  const events = eventsIn(loan, transfers);
  const version = { number: (events.at(-1)?.version ?? -1) + 1, undrawn: account };
  const agreement = agreementOf(loan, account);
  return { loan, agreement, version, events, accruals: accrualsIn(transfers) };
}
