import {
  type Day,
  formatDay,
  formatRate,
  type Loan,
  payOffOfLine,
  readSchedule,
  standingOf,
} from '../../bank/index.ts';
import { readFunds } from '../../bank/overdrafts/limit.ts';
import { formatId } from '../../tools/terminal/parse.ts';
import { table, toJson } from '../../tools/terminal/show.ts';
import { loanFields, loanName } from './borrower-arg.ts';
import { type InstitutionFlags, moneyText, plural } from './institutions.ts';
import { loanKind } from './loan-list.ts';
import { agreementLines, scheduleJson, scheduleLines } from './loan-schedule.ts';
import { withFlagName } from './schedule-flags.ts';

/**
 * Prints a loan. The pay-off amount, and an instalment loan's schedule and arrears, are as of `day`
 * (undefined means today). Everything else is as of today.
 */
export async function showLoan(
  loan: Loan,
  day: Day | undefined,
  { json }: InstitutionFlags,
): Promise<void> {
  const { institution, contract } = loan;
  const isLine = contract.instalments === undefined;
  const onDay =
    day === undefined || isLine ? null : await readSchedule(loan, day).catch(withFlagName);
  const linePayOff =
    day !== undefined && isLine ? await payOffOfLine(loan, day).catch(withFlagName) : null;
  const { terms, today, chargedThrough, schedule: now, ...amounts } = await standingOf(loan);
  const schedule = onDay ?? now;
  const isWrittenOff = schedule === null ? amounts.claim !== null : schedule.writtenOffOn !== null;
  const { due, daysPastDue } = isWrittenOff ? amounts : (schedule ?? amounts);
  const payOff = isWrittenOff ? amounts.claim! : (schedule?.payOff ?? linePayOff ?? amounts.owed);
  const ofDay = { day: formatDay(day ?? today), due, daysPastDue, payOff };
  const facts = {
    ...loanFields(loan),
    kind: loanKind(loan),
    product: contract.product,
    rate: terms === undefined ? null : formatRate(terms.rate),
    margin: formatRate(contract.margin),
    dayCount: terms?.dayCount ?? null,
    dueDay: contract.dueDate,
    firstDay: formatDay(contract.firstDay),
    today: formatDay(today),
    chargedThrough: chargedThrough < contract.firstDay ? null : formatDay(chargedThrough),
  };
  const accounts = [
    ['principal', amounts.principal, 'principal'],
    ['interest due', amounts.interest, 'interestDue'],
    ['fees due', amounts.fees, 'feesDue'],
    ['credit not drawn', amounts.undrawn, 'undrawn'],
    ['current account', amounts.current, 'current'],
  ] as const;
  if (json) {
    const ids = accounts.map(([, , name]) => [`${name}AccountId`, loan.account(name)] as const);
    const more = schedule && scheduleJson(schedule);
    console.log(toJson({ ...facts, ...amounts, ...Object.fromEntries(ids), ...ofDay, ...more }));
    return;
  }
  const overdraftLimit = (await readFunds(institution, [loan.account('current')]))[0]!.limit;
  const money = (minor: bigint) => moneyText(institution, minor);
  const lineNote =
    amounts.uncharged < 0n
      ? 'the next charge credits it'
      : `of the closed days from ${formatDay(chargedThrough + 1)} on`;
  const unchargedNote = schedule === null ? lineNote : 'up to today';
  const overNote = amounts.overLimit > 0n ? `exceeded by ${money(amounts.overLimit)}` : '';
  const orLast = facts.dueDay > 28 ? ', or on its last' : '';
  const arrears =
    due === 0n ? 'nothing is due' : `${money(due)} due, ${plural(daysPastDue, 'day')} past due`;
  const state = isWrittenOff
    ? `written off; ${money(payOff)} are not recovered, and a repayment counts as a recovery`
    : `on ${ofDay.day}: ${linePayOff === null ? `${arrears}; ` : ''}${money(payOff)} would pay the loan off`;
  console.log(
    [
      `${loanName(loan)} of ${facts.institution} on ${facts.today}, since ${facts.firstDay}`,
      ...(schedule === null
        ? [
            `  product ${facts.product}: ${facts.rate} and a margin of ${facts.margin}, ${facts.dayCount}, due on day ${facts.dueDay} of each month${orLast}`,
          ]
        : agreementLines(loan, schedule)),
      table([
        ...accounts.map(([label, minor, name]) => [
          `  ${label}`,
          money(minor),
          `account ${formatId(loan.account(name))}`,
        ]),
        ...(overdraftLimit > 0n ? [['  its overdraft limit', money(overdraftLimit), '']] : []),
        ...(schedule === null ? [['  limit', money(amounts.limit), overNote]] : []),
        ['  interest not charged', money(amounts.uncharged), unchargedNote],
        ['  owed in all', money(amounts.owed), 'principal, interest and fees'],
        ...(now?.lateCharges
          ? [['  late charges so far', money(now.lateCharges), 'late fees and penalty interest']]
          : []),
        ...(now?.suspended && !isWrittenOff
          ? [['  in suspense', money(now.suspended), 'no income until it is paid']]
          : []),
      ]),
      ...(schedule === null ? [] : [...scheduleLines(loan, schedule), '']),
      ...(schedule?.drawn || isWrittenOff || due > 0n || linePayOff !== null ? [state] : []),
    ].join('\n'),
  );
}
