import { BankError, formatDay, importDeposits, type RunningDeposit } from '../../bank/index.ts';
import { DEPOSITS } from '../../tools/migrate/balances/deposits.ts';
import { dayField, rateField } from '../cluster/bank-calls.ts';
import {
  accruedTotal,
  blockFields,
  blockTotals,
  type Importer,
  type RowPlan,
  sumOf,
} from './importer.ts';
import { plural } from './institutions.ts';

/** The deposit-specific steps of `deposit import`. */
export const DEPOSIT_IMPORTER: Importer<RunningDeposit, RowPlan> = {
  layout: DEPOSITS,

  checker: async (institution, options) => async (deposits) => {
    const results = await importDeposits(institution, deposits, { ...options, isDryRun: true });
    return results.map((one) =>
      one instanceof BankError ? one : { isKnown: !one.isNew, asOf: one.deposit.contract.firstDay },
    );
  },

  send(client, items, shared) {
    const deposits = items.map(({ party, product, amount, accrued, principal, renew, ...one }) => ({
      ...{ customer: party, deposit: one.number, product, amount, accrued, principal, renew },
      startDay: formatDay(one.start),
      until: dayField(one.maturity),
      rate: rateField(one.fixedRate),
      variable: one.isVariable,
      ...{ accruedFraction: one.accruedFraction, posted: one.posted, name: one.name },
      renewed: one.wasRenewed === undefined ? undefined : one.wasRenewed ? 'yes' : 'no',
      blocks: blockFields(one),
    }));
    return client.bank.importDeposits({ ...shared, deposits });
  },

  report(checked) {
    const fixedSavings = checked.filter(
      ({ item }) => item.maturity === undefined && item.fixedRate !== undefined,
    ).length;
    const remark = `${plural(fixedSavings, 'deposit')} without a term will have a fixed rate permanently`;
    const totals = [
      ['amount', 'balances', sumOf(checked, ({ item }) => item.amount)],
      accruedTotal(checked),
    ] as const;
    const { facts, remarks } = blockTotals(checked);
    if (fixedSavings > 0) remarks.push(remark);
    return { totals, facts: { fixedSavings, ...facts }, remarks };
  },
};
