import type { DescMessage } from '@bufbuild/protobuf';
import { renamed, requestField } from '../../../bank/basics/error.ts';
import {
  BankError,
  type Change,
  formatDay,
  formatEvery,
  formatRate,
  type LoanChange,
  type LoanSchedule,
  type NewSchedule,
  type Plan,
  parseDay,
  parseEvery,
} from '../../../bank/index.ts';
import { type ScheduleTerms, ScheduleTermsSchema } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { invalid } from '../../core/codec/reader.ts';
import { dayText, numberIn } from './fields.ts';

export function scheduleIn(terms: ScheduleTerms | undefined): NewSchedule & { principal: bigint } {
  if (terms === undefined) throw invalid('schedule: missing; give principal, count and every');
  const { count, interestOnly, sizedOver, startDay, firstDueDay, balloon } = terms;
  return {
    principal: numberIn('schedule.principal', terms.principal),
    ...(startDay !== '' && { start: parseDay('schedule.start_day', startDay) }),
    ...(firstDueDay !== '' && { firstDue: parseDay('schedule.first_due_day', firstDueDay) }),
    count,
    ...parseEvery('schedule.every', terms.every),
    method: terms.equalPrincipal ? 'equal-principal' : 'equal-instalments',
    interestOnly,
    balloon: balloon === '' ? 0n : numberIn('schedule.balloon', balloon),
    sizedOver,
  };
}

/**
 * Returns an error handler that rethrows a `BankError` with the field names of the API request
 * instead of the bank library's. `part` is the schema of a message nested in the request's field
 * `name`. Its fields are reported with that prefix, as in `schedule.count`.
 */
export function withNamesOf(name: string, part?: DescMessage): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof BankError)) throw error;
    throw renamed(error, (own) => {
      const field = requestField(own);
      return part?.fields.some((one) => one.name === field) ? `${name}.${field}` : field;
    });
  };
}

export const withFieldNames: (error: unknown) => never = withNamesOf(
  'schedule',
  ScheduleTermsSchema,
);

export function scheduleTermsMessage({ agreement, principal }: LoanSchedule) {
  const { start, firstDue, count, method, interestOnly, balloon, sizedOver } = agreement;
  return {
    principal: `${principal}`,
    startDay: formatDay(start),
    firstDueDay: dayText(firstDue),
    count,
    every: formatEvery(agreement),
    equalPrincipal: method === 'equal-principal',
    interestOnly,
    balloon: balloon === 0n ? '' : `${balloon}`,
    sizedOver,
  };
}

export function scheduleMessage(schedule: LoanSchedule) {
  const { agreement, drawn, writtenOffOn } = schedule;
  return {
    day: formatDay(schedule.day),
    rate: formatRate(schedule.rate),
    dayCount: agreement.dayCount,
    rounding: agreement.rounding,
    repayment: [...agreement.repayment],
    early: agreement.early,
    drawnDay: dayText(drawn?.day),
    instalments: schedule.instalments.map((row) => ({
      ...instalmentMessage(row),
      paid: `${row.paid}`,
    })),
    payments: schedule.payments.map(({ id, kind, day, amount, fees, interest, principal }) => ({
      id: `${id}`,
      kind,
      day: formatDay(day),
      amount: `${amount}`,
      fees: `${fees}`,
      interest: `${interest}`,
      principal: `${principal}`,
    })),
    principal: `${schedule.owed.principal}`,
    due: `${schedule.due}`,
    daysPastDue: schedule.daysPastDue,
    payOff: `${schedule.payOff}`,
    writtenOffDay: dayText(writtenOffOn),
    changes: schedule.changes.map(changeMessage),
    fees: schedule.fees.map(({ name, day, amount, paid, waived, refunded }) => ({
      name,
      day: formatDay(day),
      amount: `${amount}`,
      paid: `${paid}`,
      waived: `${waived}`,
      refunded: `${refunded}`,
    })),
    lateCharges: `${schedule.lateCharges}`,
    suspended: `${schedule.suspended}`,
    cancelledDay: dayText(schedule.cancelledOn),
  };
}

function changeMessage({
  id,
  kind,
  day,
  bookedOn,
  description,
  amount,
  terms,
  reason,
  isUndone,
}: LoanChange) {
  return {
    ...{ id: `${id}`, kind, day: formatDay(day), bookedDay: formatDay(bookedOn), description },
    ...{ amount: `${amount ?? ''}`, reason: reason ?? '', undone: isUndone },
    ...(terms && { terms: newTermsMessage(terms) }),
  };
}

function newTermsMessage({
  day,
  rate,
  margin,
  nextDue,
  pauseUntil,
  lowersInstalment = false,
  ...others
}: Change) {
  return {
    ...others,
    fromDay: formatDay(day),
    rate: rate === undefined ? '' : formatRate(rate),
    margin: margin === undefined ? '' : formatRate(margin),
    nextDueDay: dayText(nextDue),
    pauseUntilDay: dayText(pauseUntil),
    lowerInstalment: lowersInstalment,
  };
}

export function instalmentMessage({ due, principal, interest }: Plan['schedule'][number]) {
  return { due: formatDay(due), principal: `${principal}`, interest: `${interest}` };
}
