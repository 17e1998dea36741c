// A runner closes and works days with the library: one trial balance serves all its institutions, and it
// sets its own pace. A lender who may not book has the service Bank do the same.

import { dateIn } from '../../bank/basics/dates.ts';
import { isOfOneInstitution } from '../../bank/basics/own-fault.ts';
import type { Closing, Closings } from '../../bank/days/close.ts';
import { type Total, totalsOf } from '../../bank/days/totals.ts';
import {
  type Day,
  firstUnworkedDay,
  formatDay,
  type Institution,
  parseDay,
  type WorkedDay,
} from '../../bank/index.ts';
import type { BankResponse } from '../../client/index.ts';
import { done, holds } from '../cluster/bank-calls.ts';

/** Gives the institutions in which the caller is a lender and no writer. */
export async function servedAmong(all: readonly Institution[]): Promise<Set<Institution>> {
  const caller = await all[0]!.client.whoami();
  const isServed = ({ ledger: { number } }: Institution) =>
    holds(caller, 'lender', number) && !holds(caller, 'writer', number);
  return new Set(all.filter(isServed));
}

/** Closes the day, or without one every date that has ended, and adds the outcomes to `closings`. */
export async function closeByService(
  served: Iterable<Institution>,
  asked: Pick<Closing, 'day' | 'withMissed'> | undefined,
  closings: Closings,
): Promise<void> {
  for (const institution of served) {
    const { client, ledger, timeZone, clock, controlRecords } = institution;
    try {
      const { day, withMissed } = asked ?? {
        day: dateIn(timeZone, clock.nowMs()) - 1,
        withMissed: true,
      };
      if (asked === undefined && day < (await institution.today())) continue;
      const request = { ledger: ledger.number, day: formatDay(day), withMissed };
      const isNew = (await done(client.bank.closeDay(request))).status === 'created';
      closings.closed.push({ institution, closed: await controlRecords.closed(day), isNew });
    } catch (error) {
      if (!isOfOneInstitution(error)) throw error;
      closings.refusals.set(institution, error);
    }
  }
}

/** Does what `workDays` does, with a call for each day. Without work it makes none, and so is not logged. */
export async function* workByService(institution: Institution): AsyncGenerator<WorkedDay> {
  const { client, ledger } = institution;
  const open: Day = await institution.today();
  while ((await firstUnworkedDay(institution)) < open) {
    const { days } = await done(client.bank.workDays({ ledger: ledger.number, limit: 1 }));
    // Another runner has done the rest.
    if (days[0] === undefined) return;
    yield await workedOf(institution, days[0]);
  }
}

async function workedOf(
  institution: Institution,
  told: BankResponse<'workDays'>['days'][number],
): Promise<WorkedDay> {
  const day = parseDay('day', told.day);
  const [{ terms }, booked] = await Promise.all([
    institution.present(),
    totalsOf(institution, day),
  ]);
  const all = booked
    .map(({ product, amount, carried }) => ({ product, amount, carried }))
    .sort((a, b) => a.product - b.product);
  const isOfDeposits = ({ product }: Total) => institution.depositRules(product) !== undefined;
  const deposits = {
    count: told.deposits,
    postings: told.postings,
    totals: all.filter(isOfDeposits),
  };
  return {
    day,
    loans: told.loans,
    charges: told.charges,
    refusals: {
      count: told.refusals,
      first: told.firstRefusal,
      ...(told.namedRefusals.length > 0 && { named: [...told.namedRefusals] }),
    },
    totals: all.filter((one) => !isOfDeposits(one)),
    ...(terms.some((one) => one.deposit) && { deposits }),
    ...(told.strays > 0 && { strays: { count: told.strays, named: [told.firstStray] } }),
  };
}
