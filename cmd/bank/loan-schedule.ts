import {
  formatDay,
  formatEvery,
  formatRate,
  type Loan,
  type LoanSchedule,
} from '../../bank/index.ts';
import { formatId } from '../../tools/terminal/parse.ts';
import { table } from '../../tools/terminal/show.ts';
import { counted, moneyText } from './institutions.ts';

/** Gives what `loan show --json` has only for an instalment loan. */
export function scheduleFacts({ contract }: Loan, schedule: LoanSchedule): object {
  const { agreement, principal, drawn, writtenOffOn } = schedule;
  const { step: _, ...terms } = agreement;
  const rate = formatRate(schedule.rate);
  return {
    ...(contract.instalments!.isFixed && { rate, margin: null }),
    dayCount: agreement.dayCount,
    dueDay: null,
    agreement: {
      principal,
      ...terms,
      start: formatDay(agreement.start),
      every: formatEvery(agreement),
      rate,
    },
    drawn: drawn && { ...drawn, day: formatDay(drawn.day) },
    writtenOffOn: writtenOffOn === null ? null : formatDay(writtenOffOn),
    schedule: schedule.instalments.map((row) => ({ ...row, due: formatDay(row.due) })),
    payments: schedule.payments.map((row) => ({ ...row, day: formatDay(row.day) })),
  };
}

export function agreementLines({ institution, contract }: Loan, schedule: LoanSchedule): string[] {
  const { agreement, principal, drawn } = schedule;
  const { count, every, step, interestOnly, balloon, sizedOver } = agreement;
  const money = (minor: bigint) => moneyText(institution, minor);
  const pricing = contract.instalments!.isFixed
    ? 'fixed'
    : `with a margin of ${formatRate(contract.margin)}`;
  const shape = [
    `${counted(count, 'instalment')} every ${counted(every, step.slice(0, -1))} from ${formatDay(agreement.start)}`,
    agreement.method === 'equal-principal' && 'of equal principal',
    interestOnly > 0 && `the first ${interestOnly} of interest alone`,
    balloon > 0n && `with a balloon of ${money(balloon)}`,
    sizedOver > 0 && `sized over ${sizedOver} periods`,
  ];
  return [
    `  product ${contract.product}: ${formatRate(schedule.rate)} ${pricing}, ${agreement.dayCount}, rounding ${agreement.rounding}`,
    `  ${shape.filter(Boolean).join(', ')}`,
    drawn === null
      ? `  ${money(principal)} are not paid out yet; 'evenkeel loan draw' does that`
      : `  ${money(drawn.amount)} paid out on ${formatDay(drawn.day)}`,
  ];
}

export function scheduleLines({ institution }: Loan, schedule: LoanSchedule): string[] {
  const { day, instalments, payments, writtenOffOn } = schedule;
  const money = (minor: bigint) => moneyText(institution, minor);
  const rows = instalments.map(({ due, principal, interest, paid }, i) => {
    const lacking = schedule.drawn === null ? 0n : principal + interest - paid;
    const state = due === day ? 'due' : `${counted(day - due, 'day')} past due`;
    return [
      `  ${i + 1}`,
      formatDay(due),
      ...[principal + interest, principal, interest, paid].map(money),
      lacking > 0n && due <= day ? state : '',
    ];
  });
  const paid = payments.map(({ id, kind, day, amount, principal, interest, fees }) => [
    `  ${formatDay(day)}`,
    ...[amount, principal, interest, fees].map(money),
    kind,
    formatId(id),
  ]);
  const paidHead = ['  paid on', 'amount', 'principal', 'interest', 'fees', 'kind', 'id'];
  return [
    '',
    `schedule ${writtenOffOn === null ? 'on' : 'before the write-off on'} ${formatDay(day)}`,
    table([['', 'due', 'instalment', 'principal', 'interest', 'paid'], ...rows], [0, 2, 3, 4, 5]),
    ...(paid.length === 0 ? [] : ['', table([paidHead, ...paid], [1, 2, 3, 4])]),
  ];
}
