import {
  BankError,
  formatDay,
  formatEvery,
  formatRate,
  type LoanSchedule,
  type NewSchedule,
  type Plan,
  parseDay,
  parseEvery,
} from '../../../bank/index.ts';
import type { ScheduleTerms } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { invalid } from '../../core/codec/reader.ts';
import { numberIn } from './fields.ts';

export function scheduleIn(terms: ScheduleTerms | undefined): NewSchedule & { principal: bigint } {
  if (terms === undefined) throw invalid('schedule: missing; give principal, count and every');
  const { count, interestOnly, sizedOver, startDay, balloon } = terms;
  return {
    principal: numberIn('schedule.principal', terms.principal),
    ...(startDay !== '' && { start: parseDay('schedule.start_day', startDay) }),
    count,
    ...parseEvery('schedule.every', terms.every),
    method: terms.equalPrincipal ? 'equal-principal' : 'equal-instalments',
    interestOnly,
    balloon: balloon === '' ? 0n : numberIn('schedule.balloon', balloon),
    sizedOver,
  };
}

/** The bank's messages begin with its own name for a part of the schedule. */
const FIELDS: ReadonlyMap<string, string> = new Map([
  ['principal', 'principal'],
  ['start', 'start_day'],
  ['count', 'count'],
  ['every', 'every'],
  ['method', 'equal_principal'],
  ['interest-only', 'interest_only'],
  ['balloon', 'balloon'],
  ['sized-over', 'sized_over'],
]);

export function withFieldNames(error: unknown): never {
  if (!(error instanceof BankError)) throw error;
  const named = (name: string) => (FIELDS.has(name) ? `schedule.${FIELDS.get(name)}` : name);
  const message = error.message.replace(/^[^:]+/, named);
  throw message === error.message ? error : new BankError(error.code, message);
}

export function scheduleTermsMessage({ agreement, principal }: LoanSchedule) {
  const { start, count, method, interestOnly, balloon, sizedOver } = agreement;
  return {
    principal: `${principal}`,
    startDay: formatDay(start),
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
    drawnDay: drawn === null ? '' : formatDay(drawn.day),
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
    writtenOffDay: writtenOffOn === null ? '' : formatDay(writtenOffOn),
  };
}

export function instalmentMessage({ due, principal, interest }: Plan['schedule'][number]) {
  return { due: formatDay(due), principal: `${principal}`, interest: `${interest}` };
}
