import { max } from '../../bank/basics/bigint.ts';
import { BankError, importAccounts, type RunningAccount } from '../../bank/index.ts';
import { ACCOUNTS } from '../../tools/migrate/balances/accounts.ts';
import { dayField } from '../cluster/bank-calls.ts';
import {
  accruedTotal,
  blockFields,
  blockTotals,
  type Importer,
  type RowPlan,
  sumOf,
} from './importer.ts';

/** The steps of `account import` that are its own. */
export const ACCOUNT_IMPORTER: Importer<RunningAccount, RowPlan> = {
  layout: ACCOUNTS,

  checker: async (institution, options) => async (accounts) => {
    const results = await importAccounts(institution, accounts, { ...options, isDryRun: true });
    return results.map((one) =>
      one instanceof BankError ? one : { isKnown: !one.isNew, asOf: one.asOf },
    );
  },

  send(client, items, shared) {
    const accounts = items.map((one) => {
      const { party: customer, name, balance, limit, product, accrued, accruedFraction } = one;
      return {
        ...{ customer, name, balance, limit, product, accrued, accruedFraction },
        arrearsSinceDay: dayField(one.arrearsSince),
        blocks: blockFields(one),
      };
    });
    return client.bank.importAccounts({ ...shared, accounts });
  },

  report(checked) {
    const totals = [
      ['balance', 'balances', sumOf(checked, ({ item }) => item.balance)],
      ['overdrawn', '  overdrawn', sumOf(checked, ({ item }) => max(0n, -item.balance))],
      ['limits', 'limits', sumOf(checked, ({ item }) => item.limit)],
      accruedTotal(checked),
    ] as const;
    return { totals, ...blockTotals(checked) };
  },
};
