import {
  type Change,
  formatDay,
  formatEvery,
  formatRate,
  type Loan,
  type LoanSchedule,
} from '../../bank/index.ts';
import { quoted } from '../../tools/terminal/note.ts';
import { formatId } from '../../tools/terminal/parse.ts';
import { table } from '../../tools/terminal/show.ts';
import { moneyText, plural } from './institutions.ts';

/** Returns the fields of `loan show --json` that are specific to an instalment loan. */
export function scheduleJson(schedule: LoanSchedule): object {
  const { agreement, principal, drawn, writtenOffOn, cancelledOn, lateCharges, suspended } =
    schedule;
  const { step: _, firstDue, ...terms } = agreement;
  const rate = formatRate(schedule.rate);
  return {
    ...(schedule.isFixed ? { rate, margin: null } : { margin: formatRate(schedule.margin) }),
    dayCount: agreement.dayCount,
    dueDay: null,
    agreement: {
      principal,
      ...terms,
      start: formatDay(agreement.start),
      ...(firstDue !== undefined && { firstDue: formatDay(firstDue) }),
      every: formatEvery(agreement),
      rate,
    },
    drawn: drawn && { ...drawn, day: formatDay(drawn.day) },
    writtenOffOn: writtenOffOn === null ? null : formatDay(writtenOffOn),
    schedule: schedule.instalments.map((row) => ({ ...row, due: formatDay(row.due) })),
    payments: schedule.payments.map((row) => ({ ...row, day: formatDay(row.day) })),
    charges: schedule.fees.map((row) => ({ ...row, day: formatDay(row.day) })),
    changes: schedule.changes.map(({ day, bookedOn, terms, ...change }) => ({
      ...change,
      day: formatDay(day),
      bookedOn: formatDay(bookedOn),
      terms: terms && termsJson(terms),
    })),
    cancelledOn: cancelledOn === null ? null : formatDay(cancelledOn),
    lateCharges,
    suspended,
  };
}

function termsJson(change: Change): object {
  const { day: _, rate, margin, nextDue, pauseUntil, ...terms } = change;
  return {
    ...terms,
    ...(rate !== undefined && { rate: formatRate(rate) }),
    ...(margin !== undefined && { margin: formatRate(margin) }),
    ...(nextDue !== undefined && { nextDue: formatDay(nextDue) }),
    ...(pauseUntil !== undefined && { pauseUntil: formatDay(pauseUntil) }),
  };
}

export function agreementLines({ institution, contract }: Loan, schedule: LoanSchedule): string[] {
  const { agreement, principal, drawn } = schedule;
  const { count, every, step, interestOnly, balloon, sizedOver } = agreement;
  const money = (minor: bigint) => moneyText(institution, minor);
  const pricing = schedule.isFixed ? 'fixed' : `with a margin of ${formatRate(schedule.margin)}`;
  const shape = [
    `${plural(count, 'instalment')} every ${plural(every, step.slice(0, -1))} from ${formatDay(agreement.start)}`,
    agreement.firstDue !== undefined && `the first due on ${formatDay(agreement.firstDue)}`,
    agreement.method === 'equal-principal' && 'of equal principal',
    interestOnly > 0 && `the first ${interestOnly} of interest alone`,
    balloon > 0n && `with a balloon of ${money(balloon)}`,
    sizedOver > 0 && `sized over ${sizedOver} periods`,
  ];
  return [
    `  product ${contract.product}: ${formatRate(schedule.rate)} ${pricing}, ${agreement.dayCount}, rounding ${agreement.rounding}`,
    `  ${shape.filter(Boolean).join(', ')}`,
    drawn === null
      ? `  ${money(principal)} ${schedule.cancelledOn === null ? "are not paid out yet; 'evenkeel loan draw' does that" : 'were never paid out'}`
      : `  ${money(drawn.amount)} ${contract.isImported ? 'imported' : 'paid out'} on ${formatDay(drawn.day)}`,
  ];
}

export function scheduleLines({ institution }: Loan, schedule: LoanSchedule): string[] {
  const { day, instalments, payments, writtenOffOn } = schedule;
  const money = (minor: bigint) => moneyText(institution, minor);
  const rows = instalments.map(({ due, principal, interest, paid }, i) => {
    const unpaid = schedule.drawn === null ? 0n : principal + interest - paid;
    const state = due === day ? 'due' : `${plural(day - due, 'day')} past due`;
    return [
      `  ${i + 1}`,
      formatDay(due),
      ...[principal + interest, principal, interest, paid].map(money),
      unpaid > 0n && due <= day ? state : '',
    ];
  });
  const paid = payments.map(({ id, kind, day, amount, principal, interest, fees }) => [
    `  ${formatDay(day)}`,
    ...[amount, principal, interest, fees].map(money),
    kind,
    formatId(id),
  ]);
  const paidHead = ['  paid on', 'amount', 'principal', 'interest', 'fees', 'kind', 'id'];
  const fees = schedule.fees.map(({ name, day, amount, paid, waived, refunded }) => [
    `  ${formatDay(day)}`,
    name,
    ...[amount, paid, waived, refunded].map(money),
  ]);
  const feesHead = ['  charged on', 'fee', 'amount', 'paid', 'waived', 'refunded'];
  // The reason is free text of any length, so it is the last column.
  const changes = schedule.changes.map(({ id, day, description, amount, reason, isUndone }) => [
    `  ${formatDay(day)}`,
    formatId(id),
    `${description}${amount === null ? '' : `: ${money(amount)}`}${isUndone ? ' (undone)' : ''}`,
    reason === null ? '' : quoted(reason),
  ]);
  const title = `schedule ${writtenOffOn === null ? 'on' : 'before the write-off on'} ${formatDay(day)}`;
  const head = ['', 'due', 'instalment', 'principal', 'interest', 'paid'];
  return [
    ...(rows.length === 0 ? [] : ['', title, table([head, ...rows], [0, 2, 3, 4, 5])]),
    ...(paid.length === 0 ? [] : ['', table([paidHead, ...paid], [1, 2, 3, 4])]),
    ...(fees.length === 0 ? [] : ['', table([feesHead, ...fees], [2, 3, 4, 5])]),
    ...(changes.length === 0
      ? []
      : ['', table([['  from', 'order', 'change', 'reason'], ...changes])]),
  ];
}
