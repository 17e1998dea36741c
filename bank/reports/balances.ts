import { OwnCode, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { productsOn, totalsOf } from '../days/totals.ts';
import type { Institution } from '../institution/institution.ts';

/** Posted debits less posted credits, by code. They add up to 0. */
export type Balances = ReadonlyMap<number, bigint>;

/** True once the totals of this closed day are booked, and so those of all days before. */
export async function isInterestBooked(institution: Institution, day: Day): Promise<boolean> {
  const [{ terms }, totals] = await Promise.all([
    institution.present(),
    totalsOf(institution, day),
  ]);
  return productsOn(terms, day).every((product) => totals.some((one) => one.product === product));
}

/**
 * Gives the balances at the end of a closed day. A day's interest is booked after its cut, so the totals
 * up to that day that the closing balances lack are added. Before the first day there are none.
 */
export async function balancesAfter(institution: Institution, day: Day): Promise<Balances> {
  const { client, diary, firstDay } = institution;
  if (day < firstDay) return new Map();
  const { balances } = await diary.closed(day);
  const sums = new Map(balances.map(({ code, balance }) => [code, balance]));
  const [accrued, income] = [institution.own('accrued'), institution.own('interestIncome')];
  const from = (await diary.cutOf(day, institution.unitOf(income))) + 1n;
  let late = 0n;
  for await (const row of client.statement(income, { from, code: TransferCode.total })) {
    if (row.debitAccountId !== accrued && row.creditAccountId !== accrued) continue;
    // Totals are booked in the order of their days.
    if (Number(BigInt.asUintN(32, row.userData128)) > day) break;
    late += row.debitAccountId === accrued ? row.amount : -row.amount;
  }
  sums.set(OwnCode.accrued, (sums.get(OwnCode.accrued) ?? 0n) + late);
  sums.set(OwnCode.interestIncome, (sums.get(OwnCode.interestIncome) ?? 0n) - late);
  return sums;
}
