// An instalment is collected at the start of its due day, but is on time if the money arrives
// before that day ends. This file finds such money.
import { ArchivedError, availableOf, TransferFlag } from '../../client/index.ts';
import { min } from '../basics/bigint.ts';
import { debitBalance, isBanksTransfer, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { inParallel } from '../basics/in-parallel.ts';
import { asIfV3 } from '../institution/version.ts';
import type { Loan } from '../loans/loan.ts';
import type { FeeShare } from '../schedule/fees.ts';
import { hasRulesV3 } from '../schedule/rule-versions.ts';
import { EVENT_AMOUNT_MAX, eventsInForce, isPayment } from './events.ts';
import type { LoanHistory } from './history.ts';
import { accountIn, amortizationOn, type LoanState } from './loan-state.ts';
import { allowanceOf } from './overdraft-allowance.ts';

export const ACCOUNTS_AT_ONCE = 16;

/**
 * Finds money that counts as paid on time. For each loan with an instalment that fell due on the
 * closed `day` and stayed unpaid, returns how much of what was payable was on the current account
 * by that day's end. Loans with nothing are omitted.
 */
export async function onTimeMoneyOf(
  states: readonly LoanState[],
  day: Day,
): Promise<Map<Loan, bigint>> {
  const money = new Map<Loan, bigint>();
  await inParallel(states, ACCOUNTS_AT_ONCE, async (state) => {
    const { history } = state;
    if (hasCollectedSince(history, day)) return;
    const amortization = amortizationOn(state, day);
    if (!amortization.isTodaysUnpaid) return;
    // Late charges can wait, and the money may be meant for another loan.
    const wanted = min(amortization.payable - amortization.fees.lateOwed, EVENT_AMOUNT_MAX);
    const repaid = eventsInForce(history.events)
      .flatMap((event) => (isPayment(event) && event.shares) || [])
      .reduce((sum, { key, amount }) => (key === day ? sum + amount : sum), 0n);
    const cut = await history.loan.institution.controlRecords.cutOf(day, history.loan.unit);
    const funds = (await balanceAt(history.loan, day, cut)) - repaid;
    const amount = min(wanted, funds + (await allowanceOf(state, day, funds)));
    if (amount > 0n) money.set(history.loan, amount);
  });
  return money;
}

/**
 * Returns money that reached the current account by the end of an unpaid instalment's due day, and
 * that end-of-day processing has not collected yet. The result's `key` is that due day. Undefined
 * if there is none.
 */
export async function uncollectedOf(state: LoanState): Promise<FeeShare | undefined> {
  const [{ today }, { loan }] = [state, state.history];
  const available = availableOf(accountIn(state, 'current')!);
  const since = amortizationOn(state, today).unpaidSince ?? today;
  if (available === 0n || since === today) return undefined;
  if (!hasRulesV3(await asIfV3(loan.institution, state))) return undefined;
  const worked = (await loan.institution.controlRecords.newest(TransferCode.worked)) ?? 0;
  for (let day = Math.max(since, worked + 1, loan.contract.firstDay); day < today; day += 1) {
    const amount = (await onTimeMoneyOf([state], day)).get(loan);
    if (amount !== undefined) return { key: day, amount: min(amount, available) };
  }
  return undefined;
}

/**
 * Whether a collection was booked after `day` ended, with that day or a later one as its value
 * date.
 */
function hasCollectedSince({ events }: LoanHistory, day: Day): boolean {
  return events.some((one) => one.kind === 'collection' && one.bookedOn > day && one.day >= day);
}

/**
 * Returns the balance of the borrower's current account at `cut`, the cut-off timestamp of the
 * closed `day`, less loan payments that were booked later with that day as their value date.
 */
async function balanceAt(loan: Loan, day: Day, cut: bigint): Promise<bigint> {
  const { client } = loan.institution;
  const id = loan.account('current');
  // Read newest first, so that the pages are consistent with the balance that the first page
  // reports.
  const query = { from: cut + 1n, reversed: true };
  try {
    let page = await client.accountTransfers(id, query);
    for (let balance = -debitBalance(page.account); ;) {
      for (const row of page.transfers) {
        const isTaken = row.code === TransferCode.payment && isBanksTransfer(row);
        if (isTaken && row.userData32 === day) continue;
        if ((row.flags & (TransferFlag.pending | TransferFlag.voidPendingTransfer)) !== 0) continue;
        balance += row.debitAccountId === id ? row.amount : -row.amount;
      }
      if (page.nextPageToken === null) return balance;
      page = await client.accountTransfers(id, { ...query, pageToken: page.nextPageToken });
    }
  } catch (error) {
    // The transfers at the cut-off are archived, so use the oldest balance that is still known. The
    // delay is not the borrower's fault, but money after that is surely late.
    if (error instanceof ArchivedError && error.horizon > cut)
      return balanceAt(loan, day, error.horizon);
    throw error;
  }
}
