// End-of-day processing through the Bank service, for a caller who is a lender but not a writer. A
// writer runs the bank library in its own process instead, where one trial balance serves all
// institutions and the caller sets the rate limits.

import { dateIn } from '../../bank/basics/dates.ts';
import { isOfOneInstitution } from '../../bank/basics/error-scope.ts';
import type { CloseRequest, CloseResults } from '../../bank/days/close.ts';
import { type InterestTotal, totalsOf } from '../../bank/days/totals.ts';
import {
  type Day,
  firstUnworkedDay,
  formatDay,
  type Institution,
  parseDay,
  type WorkedDay,
} from '../../bank/index.ts';
import type { BankResponse } from '../../client/index.ts';
import { hasRole, unwrap } from '../cluster/bank-calls.ts';

/**
 * Returns the institutions for which the caller must ask the servers' Bank service to close
 * business days, instead of booking the transfers from this process. They are those in which it has
 * the role `lender` but not `writer`.
 */
export async function needingService(all: readonly Institution[]): Promise<Set<Institution>> {
  const caller = await all[0]!.client.whoami();
  const needsService = ({ ledger: { number } }: Institution) =>
    hasRole(caller, 'lender', number) && !hasRole(caller, 'writer', number);
  return new Set(all.filter(needsService));
}

/**
 * Closes a business day of each institution through the Bank service, and adds the outcomes to
 * `closings`. Without a target day, it closes every day that has ended.
 */
export async function closeByService(
  institutions: Iterable<Institution>,
  target: Pick<CloseRequest, 'day' | 'withMissed'> | undefined,
  closings: CloseResults,
): Promise<void> {
  for (const institution of institutions) {
    const { client, ledger, timeZone, clock, controlRecords } = institution;
    try {
      const { day, withMissed } = target ?? {
        day: dateIn(timeZone, clock.nowMs()) - 1,
        withMissed: true,
      };
      if (target === undefined && day < (await institution.today())) continue;
      const request = { ledger: ledger.number, day: formatDay(day), withMissed };
      const isNew = (await unwrap(client.bank.closeDay(request))).status === 'created';
      closings.closed.push({ institution, closed: await controlRecords.closed(day), isNew });
    } catch (error) {
      if (!isOfOneInstitution(error)) throw error;
      closings.refusals.set(institution, error);
    }
  }
}

/**
 * Has the servers' Bank service book the interest and charges of each closed business day that
 * still needs them, and yields each day's result. It makes one call per day. If no day is
 * outstanding, it doesn't call the service, and so adds no entry to the access log.
 */
export async function* workByService(institution: Institution): AsyncGenerator<WorkedDay> {
  const { client, ledger } = institution;
  const open: Day = await institution.today();
  while ((await firstUnworkedDay(institution)) < open) {
    const { days } = await unwrap(client.bank.workDays({ ledger: ledger.number, limit: 1 }));
    // Another process has done the remaining days.
    if (days[0] === undefined) return;
    yield await workedOf(institution, days[0]);
  }
}

/**
 * Converts the servers' summary of one day's interest and charges into a `WorkedDay`, as if this
 * process had booked them. The day's interest totals per product are read from the ledger.
 */
async function workedOf(
  institution: Institution,
  summary: BankResponse<'workDays'>['days'][number],
): Promise<WorkedDay> {
  const day = parseDay('day', summary.day);
  const [{ terms }, booked] = await Promise.all([
    institution.present(),
    totalsOf(institution, day),
  ]);
  const all = booked
    .map(({ product, amount, carried }) => ({ product, amount, carried }))
    .sort((a, b) => a.product - b.product);
  const isOfDeposits = ({ product }: InterestTotal) =>
    institution.depositRules(product) !== undefined;
  const deposits = {
    count: summary.deposits,
    postings: summary.postings,
    totals: all.filter(isOfDeposits),
  };
  return {
    day,
    loans: summary.loans,
    charges: summary.charges,
    refusals: {
      count: summary.refusals,
      first: summary.firstRefusal,
      ...(summary.namedRefusals.length > 0 && { named: [...summary.namedRefusals] }),
    },
    totals: all.filter((one) => !isOfDeposits(one)),
    ...(terms.some((one) => one.deposit) && { deposits }),
    ...(summary.strays > 0 && { strays: { count: summary.strays, named: [summary.firstStray] } }),
  };
}
