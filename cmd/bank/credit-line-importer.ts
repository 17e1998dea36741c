import { BankError, importCreditLines, type RunningLine } from '../../bank/index.ts';
import { CREDIT_LINES } from '../../tools/migrate/balances/credit-lines.ts';
import { dayField, rateField } from '../cluster/bank-calls.ts';
import { accruedTotal, type Importer, type RowPlan, sumOf } from './importer.ts';

/** The steps of `loan import --credit-lines` that are its own. */
export const CREDIT_LINE_IMPORTER: Importer<RunningLine, RowPlan> = {
  layout: CREDIT_LINES,

  checker: async (institution, options) => async (lines) => {
    const results = await importCreditLines(institution, lines, { ...options, isDryRun: true });
    return results.map((one) =>
      one instanceof BankError ? one : { isKnown: !one.isNew, asOf: one.asOf },
    );
  },

  send(client, items, shared) {
    const loans = items.map(({ party, number, dueDate, margin, arrearsSince, ...line }) => {
      const { product, limit, principal, accrued, accruedFraction, arrears, fees } = line;
      return {
        ...{ borrower: party, loan: number, dueDay: dueDate, margin: rateField(margin) },
        ...{ product, limit, principal, accrued, accruedFraction, arrears, fees },
        arrearsSinceDay: dayField(arrearsSince),
      };
    });
    return client.bank.importCreditLines({ ...shared, loans });
  },

  report(checked) {
    const sum = (field: 'principal' | 'limit' | 'arrears' | 'fees') =>
      [field, field, sumOf(checked, ({ item }) => item[field])] as const;
    const totals = [
      sum('principal'),
      sum('limit'),
      sum('arrears'),
      sum('fees'),
      accruedTotal(checked),
    ];
    return { totals, facts: {}, remarks: [] };
  },
};
