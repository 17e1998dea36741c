import { type Command, Option } from 'commander';
import { findCurrent } from '../../bank/customers/current.ts';
import {
  BankError,
  formatEvery,
  formatRate,
  type Institution,
  Loan,
  parseDayCount,
  parseRate,
  parseRounding,
} from '../../bank/index.ts';
import { termsToOpenWith } from '../../bank/loans/open.ts';
import { accountId, type BankResponse } from '../../client/index.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { formatId, parseAmount, parseId, parseWhole, U32_MAX } from '../../tools/terminal/parse.ts';
import { printOut } from '../../tools/terminal/show.ts';
import { dayField, unwrap, withRetryHint } from '../cluster/bank-calls.ts';
import { partyInUnit, UNIT_OPTION } from '../cluster/unit-party.ts';
import { type LoanFlags, loanFlagOf, loanName } from './borrower-arg.ts';
import { forInstitution, idFields, withInstitution } from './institutions.ts';
import {
  amountsOf,
  COUNT,
  EVERY,
  required,
  type ScheduleFlags,
  scheduleOf,
  withFlagName,
  withShape,
} from './schedule-flags.ts';

interface OpenFlags extends LoanFlags, ScheduleFlags {
  readonly product: string;
  readonly unit?: string;
  readonly limit?: string;
  readonly margin?: string;
  readonly dueDay?: string;
  readonly rate?: string;
  readonly dayCount?: string;
  readonly rounding?: string;
}

interface LoanIdentity {
  readonly loan: number;
  readonly product: number;
}

type Opener = (institution: Institution, borrower: bigint) => Promise<BankResponse<'openLoan'>>;

/**
 * Options of `loan open` that select an instalment loan. With none of them it opens a credit line.
 */
const SCHEDULE_FLAGS: (keyof OpenFlags)[] = [
  'principal',
  'start',
  'firstDue',
  'count',
  'every',
  'equalPrincipal',
  'interestOnly',
  'balloon',
  'sizedOver',
  'rate',
  'dayCount',
  'rounding',
];

export function addOpen(loan: Command): void {
  const ofLine = (flags: string, text: string) => new Option(flags, text).conflicts(SCHEDULE_FLAGS);
  const command = loan
    .command('open [borrower]')
    .requiredOption('--product <n>', 'the number of the loan product')
    .option('--loan <n>', "the loan's number, up to 999 (default: 0, or 1 with a schedule)")
    .option('--margin <rate>', "a yearly rate on top of the product's, such as 1.5% or -0.2%")
    .option(...UNIT_OPTION)
    .optionsGroup('A credit line:')
    .addOption(ofLine('--limit <amount>', 'how much principal the borrower may owe'))
    .addOption(
      ofLine(
        '--due-day <n>',
        'the day of the month on which interest is charged, 1 to 31; shorter months use their last day (default: 1)',
      ),
    )
    .optionsGroup('An instalment loan:')
    .option('--principal <amount>', 'the amount that one draw pays out')
    .option(...COUNT)
    .option(...EVERY)
    .option('--start <date>', 'the day from which due days are counted (default: today)')
    .addOption(
      new Option('--rate <rate>', "a fixed yearly rate, in place of the product's").conflicts(
        'margin',
      ),
    );
  withShape(command)
    .option('--day-count <name>', 'refuse unless the product has this day count')
    .option('--rounding <rule>', 'refuse unless the product has this rounding');
  withInstitution(command.optionsGroup('Options:')).action(open);
}

function open(borrower: string | undefined, flags: OpenFlags): Promise<void> {
  const given = borrower === undefined ? undefined : parseId('borrower', borrower, 2n ** 64n - 1n);
  const product = parseWhole('--product', flags.product, U32_MAX, 1);
  const hasSchedule = SCHEDULE_FLAGS.some((name) => flags[name] !== undefined);
  const number = loanFlagOf(flags) ?? (hasSchedule ? 1 : 0);
  const opener = (hasSchedule ? instalmentOpener : lineOpener)({ loan: number, product }, flags);
  return forInstitution(flags, async (institution) => {
    const { party } =
      flags.unit === undefined
        ? { party: given ?? accountId() >> 64n }
        : await partyInUnit(institution.client, flags.unit, given?.toString());
    const withoutUnit = flags.unit === undefined ? '' : ', without --unit';
    const failed = withRetryHint({
      hint: `repeat this command as 'evenkeel loan open ${party}'${withoutUnit}`,
    });
    const hadAccount =
      flags.json || (await findCurrent(institution, party).catch(failed)) !== undefined;
    const { status, day, accounts } = await opener(institution, party).catch(failed);
    const currentAccountId = BigInt(accounts!.current);
    const facts = { borrower: party, loan: number, currentAccountId, status, day };
    const text = `${loanName({ party, number })}: ${status}, with the current account ${formatId(currentAccountId)}; counts from ${day}`;
    printOut(flags, { ...idFields(institution), ...facts, ok: true }, text);
    if (!hadAccount)
      console.log(
        "  the current account is new; open customers' accounts with 'evenkeel account open', so that their loans use them",
      );
  });
}

function lineOpener(named: LoanIdentity, flags: OpenFlags): Opener {
  const { limit, margin = '0%', dueDay = '1' } = flags;
  if (limit === undefined)
    throw new MisuseError(
      '--limit is missing: give it for a credit line, or --principal, --count and --every for an instalment loan',
    );
  const request = {
    ...named,
    margin: formatRate(parseRate('--margin', margin)),
    dueDay: parseWhole('--due-day', dueDay, 31, 1),
  };
  return async ({ client, ledger }, borrower) =>
    unwrap(
      client.bank.openLoan({
        ...request,
        borrower,
        ledger: ledger.number,
        limit: parseAmount(limit, ledger, '--limit'),
      }),
    );
}

function instalmentOpener(named: LoanIdentity, flags: OpenFlags): Opener {
  const { margin, rate, dayCount, rounding } = flags;
  required('--principal', flags.principal);
  const { loan, product } = named;
  const { start, firstDue, method, every, step, ...counts } = scheduleOf(flags);
  const shape = {
    ...counts,
    startDay: dayField(start),
    firstDueDay: dayField(firstDue),
    every: formatEvery({ every, step }),
    equalPrincipal: method === 'equal-principal',
  };
  const request = {
    ...named,
    ...(margin !== undefined && { margin: formatRate(parseRate('--margin', margin)) }),
    ...(rate !== undefined && { rate: formatRate(parseRate('--rate', rate)) }),
  };
  const expected = [
    [
      '--day-count',
      'dayCount',
      dayCount === undefined ? null : parseDayCount('--day-count', dayCount),
    ],
    [
      '--rounding',
      'rounding',
      rounding === undefined ? null : parseRounding('--rounding', rounding),
    ],
  ] as const;
  return async (institution, borrower) => {
    const { client, ledger } = institution;
    const schedule = { ...shape, ...amountsOf(flags, ledger) };
    for (const [flag, name, value] of expected) {
      if (value === null) continue;
      const terms = termsToOpenWith(institution, await institution.present(), product);
      // Accept a retry for an existing loan, even if the product's terms have changed since.
      if (terms[name] === value || (await Loan.find(institution, borrower, loan))) continue;
      throw new BankError(
        'bad_input',
        `${flag}: product ${product} has ${terms[name]}; take that, or another product`,
      );
    }
    return unwrap(
      client.bank.openLoan({ ...request, borrower, ledger: ledger.number, schedule }),
    ).catch(withFlagName);
  };
}
