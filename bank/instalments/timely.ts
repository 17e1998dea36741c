// An instalment is collected when its due day begins, and is on time if its money comes before that day ends.
import { ArchivedError, availableOf, TransferFlag } from '../../client/index.ts';
import { min } from '../basics/bigint.ts';
import { debitBalance, isBanksTransfer, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { inParallel } from '../basics/in-parallel.ts';
import { asAmended } from '../institution/version.ts';
import type { Loan } from '../loans/loan.ts';
import type { Share } from '../schedule/fees.ts';
import { hasRulesV3 } from '../schedule/rule-versions.ts';
import type { History } from './history.ts';
import { accountIn, amortizationOn, type LoanState } from './loan-state.ts';
import { eventsInForce, isPayment, STEP_AMOUNT_MAX } from './steps.ts';

export const ACCOUNTS_AT_ONCE = 16;

/** Says for each loan that had an instalment unpaid on this closed due day how much of it had come by its end. */
export async function timelyMoneyOf(
  states: readonly LoanState[],
  day: Day,
): Promise<Map<Loan, bigint>> {
  const money = new Map<Loan, bigint>();
  await inParallel(states, ACCOUNTS_AT_ONCE, async (state) => {
    const { history } = state;
    if (hasCollectedSince(history, day)) return;
    const amortization = amortizationOn(state, day);
    if (!amortization.isTodaysUnpaid) return;
    // Late charges are not in a hurry, and the money may be another loan's.
    const wanted = min(amortization.payable - amortization.fees.lateOwed, STEP_AMOUNT_MAX);
    const repaid = eventsInForce(history.events)
      .flatMap((event) => (isPayment(event) && event.shares) || [])
      .reduce((sum, { key, amount }) => (key === day ? sum + amount : sum), 0n);
    const cut = await history.loan.institution.controlRecords.cutOf(day, history.loan.unit);
    const amount = min(wanted, (await balanceAt(history.loan, day, cut)) - repaid);
    if (amount > 0n) money.set(history.loan, amount);
  });
  return money;
}

/**
 * Gives the money that had come by the end of a due day, and that the work of that day is yet to collect.
 * The key is the day.
 */
export async function uncollectedOf(state: LoanState): Promise<Share | undefined> {
  const [{ today }, { loan }] = [state, state.history];
  const available = availableOf(accountIn(state, 'current')!);
  const since = amortizationOn(state, today).unpaidSince ?? today;
  if (available === 0n || since === today) return undefined;
  if (!hasRulesV3(await asAmended(loan.institution, state))) return undefined;
  const worked = (await loan.institution.controlRecords.newest(TransferCode.worked)) ?? 0;
  for (let day = Math.max(since, worked + 1, loan.contract.firstDay); day < today; day += 1) {
    const amount = (await timelyMoneyOf([state], day)).get(loan);
    if (amount !== undefined) return { key: day, amount: min(amount, available) };
  }
  return undefined;
}

/** True if a collection has seen the current account since the day's end, and counts for no earlier day. */
function hasCollectedSince({ events }: History, day: Day): boolean {
  return events.some((one) => one.kind === 'collection' && one.bookedOn > day && one.day >= day);
}

/** Gives the current account's balance at a closed day's cut, less what loans have taken for that day since. */
async function balanceAt(loan: Loan, day: Day, cut: bigint): Promise<bigint> {
  const { client } = loan.institution;
  const id = loan.account('current');
  // The newest rows come first, so that all pages together lead to the balance that the first one has.
  const query = { from: cut + 1n, reversed: true };
  try {
    let page = await client.accountTransfers(id, query);
    for (let balance = -debitBalance(page.account); ; ) {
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
    // The borrower is not to blame for work that is so late, but what came after the horizon is late for sure.
    if (error instanceof ArchivedError && error.horizon > cut)
      return balanceAt(loan, day, error.horizon);
    throw error;
  }
}
