import { addTo } from '../basics/bigint.ts';
import { TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { accountsOfTotals, resultAccountsOf, totalIn } from '../days/totals.ts';
import type { Institution } from '../institution/institution.ts';

/** Posted debits minus posted credits, by account code. They add up to 0. */
export type CodeBalances = ReadonlyMap<number, bigint>;

/**
 * Returns the balances by account code at the end of a closed day, or none before the bank's first
 * day. A day's interest accrual is booked after its cut-off, so this adds the accruals for days up
 * to `day` that the stored closing balances are missing.
 */
export async function balancesAfter(institution: Institution, day: Day): Promise<CodeBalances> {
  const { client, controlRecords, firstDay } = institution;
  if (day < firstDay) return new Map();
  const [{ balances }, { terms }] = await Promise.all([
    controlRecords.closed(day),
    institution.present(),
  ]);
  const sums = new Map(balances.map(({ code, balance }) => [code, balance]));
  const from = (await controlRecords.cutOf(day, institution.unitOf(controlRecords.accountId))) + 1n;
  for (const account of resultAccountsOf(institution, terms)) {
    for await (const row of client.statement(account, { from, code: TransferCode.total })) {
      const total = totalIn(institution, row);
      if (total === null) continue;
      // Totals are booked in the order of their days.
      if (Number(BigInt.asUintN(32, row.userData128)) > day) break;
      const { debitCode, creditCode } = accountsOfTotals(institution, total.product);
      addTo(sums, debitCode, total.amount);
      addTo(sums, creditCode, -total.amount);
    }
  }
  return sums;
}

/** Returns `a + sign * b` for each account code in either map. */
export function combined(a: CodeBalances, sign: 1n | -1n, b: CodeBalances): CodeBalances {
  const codes = [...new Set([...a.keys(), ...b.keys()])];
  return new Map(codes.map((code) => [code, (a.get(code) ?? 0n) + sign * (b.get(code) ?? 0n)]));
}
