// An instalment is collected when its due day begins, and is on time if its money comes before that day ends.
import { ArchivedError, availableOf, TransferFlag } from '../../client/index.ts';
import { debitBalance, isBanksTransfer, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { inParallel } from '../basics/in-parallel.ts';
import { asAmended } from '../institution/version.ts';
import type { Loan } from '../loans/loan.ts';
import type { Share } from '../schedule/fees.ts';
import { min } from '../schedule/size.ts';
import { type History, replay } from './history.ts';
import type { Reading } from './settle.ts';
import { isPayment, STEP_AMOUNT_MAX, standingIn } from './steps.ts';

export const ACCOUNTS_AT_ONCE = 16;

/** Says for each loan that had an instalment unpaid on this closed due day how much of it had come by its end. */
export async function timelyMoneyOf(
  readings: readonly Reading[],
  day: Day,
): Promise<Map<Loan, bigint>> {
  const money = new Map<Loan, bigint>();
  await inParallel(readings, ACCOUNTS_AT_ONCE, async (reading) => {
    const { history } = reading;
    if (hasCollectedSince(history, day)) return;
    const { course } = replay(history, reading, history.steps, day);
    if (!course.lacksTodays) return;
    // Late charges are not in a hurry, and the money may be another loan's.
    const wanted = min(course.payable - course.fees.lateOwed, STEP_AMOUNT_MAX);
    const repaid = standingIn(history.steps)
      .flatMap((step) => (isPayment(step) && step.shares) || [])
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
export async function uncollectedOf(reading: Reading): Promise<Share | undefined> {
  const { history, accounts, today } = reading;
  const { loan, steps } = history;
  const available = availableOf(accounts.find(({ id }) => id === loan.account('current'))!);
  const since = replay(history, reading, steps, today).course.unpaidSince ?? today;
  if (available === 0n || since === today) return undefined;
  if (!Number.isFinite((await asAmended(loan.institution, reading)).amendedOn)) return undefined;
  const worked = (await loan.institution.controlRecords.newest(TransferCode.worked)) ?? 0;
  for (let day = Math.max(since, worked + 1, loan.contract.firstDay); day < today; day += 1) {
    const amount = (await timelyMoneyOf([reading], day)).get(loan);
    if (amount !== undefined) return { key: day, amount: min(amount, available) };
  }
  return undefined;
}

/** True if a collection has seen the current account since the day's end, and counts for no earlier day. */
function hasCollectedSince({ steps }: History, day: Day): boolean {
  return steps.some((one) => one.kind === 'collection' && one.bookedOn > day && one.day >= day);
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
