import type { LoanInfo, LoanSchedule } from '../../../proto/evenkeel/v1/bank_pb.ts';
import type { Markup } from '../parts/html.ts';
import type { InstitutionContext } from './institution-context.ts';

type Facts = [string, Markup][];

export function loanKindOf({ scheduleTerms }: LoanInfo): string {
  return scheduleTerms === undefined ? 'Credit line' : 'Instalment loan';
}

export function earlyText(early: string): string {
  return early === 'last' ? 'shortens the term' : 'fills the next instalments';
}

/**
 * Returns the label-value rows of a credit line's agreement. Its terms are its product's current
 * ones.
 */
export function creditLineFacts({ firstDay, terms, margin, dueDay }: LoanInfo): Facts {
  return [
    ['First day', firstDay],
    ["Product's yearly rate", terms?.rate ?? null],
    ['Margin', margin],
    ['Day count', terms?.dayCount ?? null],
    ['Interest is charged', `on day ${dueDay} of each month`],
    ['A repayment pays', terms?.repayment.join(', ') ?? null],
  ];
}

/**
 * Returns the label-value rows of an instalment loan's agreement. The loan keeps the terms that it
 * was opened with.
 */
export function instalmentFacts(
  { money }: InstitutionContext,
  loan: LoanInfo,
  schedule: LoanSchedule,
): Facts {
  const { principal, startDay, count, every, equalPrincipal, interestOnly, balloon, sizedOver } =
    loan.scheduleTerms!;
  const { rate, drawnDay } = schedule;
  const method = equalPrincipal ? 'of equal principal' : 'equal';
  const step = `${Number.parseInt(every, 10)} ${every.endsWith('m') ? 'months' : 'days'}`;
  return [
    ['Principal', money(principal)],
    ['Start', startDay],
    ['First due day', loan.scheduleTerms!.firstDueDay || null],
    ['Paid out', drawnDay === '' ? 'not yet' : `${money(loan.limit)} on ${drawnDay}`],
    [
      'Instalments',
      count === 1
        ? `1, after ${step.replace(/^(1 \w+)s$/, '$1')}`
        : `${count}, ${method}, every ${step.replace(/^1 (\w+)s$/, '$1')}`,
    ],
    ['Of interest alone', interestOnly > 0 ? `the first ${interestOnly}` : null],
    ['Balloon', balloon === '' ? null : money(balloon)],
    ['Sized over', sizedOver > count ? `${sizedOver} periods` : null],
    ['Yearly rate', `${rate}, ${loan.fixedRate === '' ? 'follows the product' : 'fixed'}`],
    ['Margin', loan.margin || null],
    ['Day count', schedule.dayCount],
    ['Rounding', schedule.rounding],
    ['A repayment pays', schedule.repayment.join(', ')],
    ['An early payment', earlyText(schedule.early)],
  ];
}
