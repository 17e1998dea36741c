// An instalment is collected when its due day begins, and is on time if its money comes before that day ends.
import { ArchivedError, TransferFlag } from '../../client/index.ts';
import { debitBalance, isBanksTransfer, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { inParallel } from '../basics/in-parallel.ts';
import type { Loan } from '../loans/loan.ts';
import { min } from '../schedule/size.ts';
import { type History, replay } from './history.ts';
import type { Reading } from './settle.ts';
import { STEP_AMOUNT_MAX } from './steps.ts';

const ACCOUNTS_AT_ONCE = 16;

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
    const amount = min(wanted, await balanceAt(history.loan, day));
    if (amount > 0n) money.set(history.loan, amount);
  });
  return money;
}

/** True if a collection has seen the current account since the day's end, and counts for no earlier day. */
export function hasCollectedSince({ steps }: History, day: Day): boolean {
  return steps.some((one) => one.kind === 'collection' && one.bookedOn > day && one.day >= day);
}

/** Gives the current account's balance at the end of a closed day, less what loans have taken for it since. */
async function balanceAt(loan: Loan, day: Day): Promise<bigint> {
  const { client, diary } = loan.institution;
  const id = loan.account('current');
  // The newest rows come first, so that all pages together lead to the balance that the first one has.
  const query = { from: (await diary.cutOf(day, loan.unit)) + 1n, reversed: true };
  try {
    let page = await client.accountTransfers(id, query);
    for (let balance = -debitBalance(page.account); ; ) {
      for (const row of page.transfers) {
        const isPayment = row.code === TransferCode.payment && isBanksTransfer(row);
        if (isPayment && row.userData32 === day) continue;
        if ((row.flags & (TransferFlag.pending | TransferFlag.voidPendingTransfer)) !== 0) continue;
        balance += row.debitAccountId === id ? row.amount : -row.amount;
      }
      if (page.nextPageToken === null) return balance;
      page = await client.accountTransfers(id, { ...query, pageToken: page.nextPageToken });
    }
  } catch (error) {
    // The borrower is not to blame for work that is so late.
    if (error instanceof ArchivedError) return STEP_AMOUNT_MAX;
    throw error;
  }
}
