import {
  formatDay,
  formatEvery,
  type ImportPlan,
  LoanImport,
  type RunningLoan,
} from '../../bank/index.ts';
import { LOANS } from '../../tools/migrate/balances/loans.ts';
import { table } from '../../tools/terminal/show.ts';
import { dayField, rateField } from '../cluster/bank-calls.ts';
import { type CheckedRow, type Importer, sumOf } from './importer.ts';
import { plural } from './institutions.ts';

/**
 * The import recomputes each loan's schedule, and reports loans whose instalments differ from the
 * file's. The last instalment, without any balloon, may exceed the file's regular one by up to 1/20
 * (5 %) before it is reported.
 */
const LAST_TOLERANCE = 20n;

/** The loan-specific steps of `loan import`. */
export const LOAN_IMPORTER: Importer<RunningLoan, ImportPlan> = {
  layout: LOANS,

  async checker(institution, { against, key }) {
    const importing = await LoanImport.against(institution, against, key);
    return (loans) => importing.check(loans);
  },

  send(client, items, { key, ...shared }) {
    const loans = items.map(({ party, number, fixedRate, nextDue, ...loan }) => {
      const { product, principal, count, instalment, balloon, arrears, arrearsInterest, fees } =
        loan;
      return {
        ...{ ...shared, borrower: party, loan: number, product },
        ...{ principal, count, instalment, balloon, arrears, arrearsInterest, fees },
        ...{ accrued: loan.accrued, accruedFraction: loan.accruedFraction },
        rate: rateField(fixedRate),
        margin: rateField(loan.margin),
        every: formatEvery(loan),
        equalPrincipal: loan.method === 'equal-principal',
        dueDay: loan.dayOfMonth,
        sizedOver: loan.sizedOver,
        nextDueDay: formatDay(nextDue),
        interestFromDay: dayField(loan.interestFrom),
        arrearsSinceDay: dayField(loan.arrearsSince),
      };
    });
    return client.bank.importLoans({ ledger: shared.ledger, loans, key });
  },

  report(checked, money, isDryRun) {
    const moved = checked
      .filter(({ item, plan }) => plan.nextDue !== item.nextDue)
      .map(({ line, plan }) => ({ line, nextDue: formatDay(plan.nextDue) }));
    const differing = checked
      .filter(differs)
      .map(({ line, item, plan: { count, next, last } }) => ({
        ...{ line, borrower: item.party, loan: item.number },
        ...{ instalment: item.instalment!, next, last, count },
      }));
    const rows = differing.map(({ line, borrower, loan, instalment, next, last, count }) => [
      ...[line, borrower, loan, count].map(String),
      ...[instalment, next, last].map(money),
    ]);
    const head = ['line', 'borrower', 'loan', 'instalments', 'old core', 'next', 'last'];
    const verdict = `${plural(differing.length, 'loan')} would have a different next instalment than in the old core, or a much larger last instalment`;
    const list = isDryRun
      ? `:\n${table([head, ...rows], [0, 2, 3, 4, 5, 6])}`
      : '; --dry-run lists them';
    const remarks = differing.length === 0 ? [] : [`${verdict}${list}`];
    if (moved.length > 0)
      remarks.push(
        `${plural(moved.length, 'loan')} will be due on the due_day, although the old core has moved next_due to a nearby day; for example, the loan in line ${moved[0]!.line} is due on ${moved[0]!.nextDue}`,
      );
    const totals = [
      ['principal', 'principal', sumOf(checked, ({ item }) => item.principal)],
      ['arrears', 'arrears', sumOf(checked, ({ item }) => item.arrears)],
      [
        'arrearsInterest',
        '  of which interest',
        sumOf(checked, ({ item }) => item.arrearsInterest),
      ],
      ['fees', 'fees', sumOf(checked, ({ item }) => item.fees)],
      ['accruedInterest', 'interest accrued', sumOf(checked, ({ plan }) => plan.running)],
      ['nextInstalments', 'next instalments', sumOf(checked, ({ plan }) => plan.next)],
    ] as const;
    return { totals, facts: { differing, moved }, remarks };
  },
};

function differs({ item, plan: { next, last } }: CheckedRow<RunningLoan, ImportPlan>): boolean {
  const { instalment, balloon = 0n } = item;
  if (!instalment) return false;
  const isLastLarge = (last - balloon - instalment) * LAST_TOLERANCE > instalment;
  return next !== instalment || (isLastLarge && !item.sizedOver);
}
