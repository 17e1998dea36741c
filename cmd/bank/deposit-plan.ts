// `deposit plan` needs no cluster. It imports individual files, so that it starts without loading
// the client.

import { type Command, Option } from 'commander';
import { formatDay, parseDay } from '../../bank/basics/dates.ts';
import { BankError } from '../../bank/basics/error.ts';
import {
  type DepositPlan,
  type DepositPlanRequest,
  planDeposit,
} from '../../bank/deposits/plan.ts';
import type { PostedInterest } from '../../bank/deposits/quote.ts';
import {
  COMPOUNDINGS,
  DEPOSIT_DAY_COUNTS,
  type DepositRules,
  POSTINGS,
} from '../../bank/interest/deposit-rules.ts';
import { formatRate, parsePercentage, parseRate } from '../../bank/interest/rate.ts';
import { parseDayCount, parseRounding } from '../../bank/schedule/text.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { formatMoney } from '../../tools/terminal/money.ts';
import { addValue, parseAmount, parseWhole } from '../../tools/terminal/parse.ts';
import { table, toJson } from '../../tools/terminal/show.ts';
import { SCALE_MAX } from './schedule-flags.ts';

interface PlanFlags extends Pick<DepositRules, 'post' | 'compound'> {
  readonly amount: string;
  readonly rate: string;
  readonly start: string;
  readonly until: string;
  readonly dayCount: string;
  readonly rounding: string;
  readonly tier?: readonly string[];
  readonly bands?: true;
  readonly tax: string;
  readonly surcharge?: readonly string[];
  readonly scale: string;
  readonly json?: true;
}

const FLAG_OF_FIELD: Readonly<Record<string, string>> = {
  dayCount: 'day-count',
  tiers: 'tier',
  surcharges: 'surcharge',
};

/** Adds `deposit` with only its subcommand `plan`, which avoids loading the other subcommands. */
export function register(program: Command): void {
  addPlan(program.command('deposit'));
}

export function addPlan(deposit: Command): void {
  deposit
    .command('plan')
    .requiredOption('--amount <amount>', 'the amount that is paid in')
    .requiredOption('--rate <rate>', 'the yearly rate, such as 5%')
    .requiredOption('--start <date>', 'the first day that earns interest')
    .requiredOption('--until <date>', 'the day on which it is paid out')
    .addOption(
      new Option('--post <when>', 'when interest is added to the deposit')
        .choices(POSTINGS)
        .default('maturity'),
    )
    .addOption(
      new Option('--compound <when>', 'when interest begins to earn interest itself')
        .choices(COMPOUNDINGS)
        .default('posted'),
    )
    .option('--day-count <name>', `one of ${DEPOSIT_DAY_COUNTS.join(', ')}`, 'ACT/365')
    .option('--rounding <rule>', 'how interest is rounded: even, nearest or carry', 'even')
    .option(
      '--tier <amount=rate>',
      'the rate of a balance above the amount, such as 2,500.00=5.5%; repeatable',
      addValue,
    )
    .option('--bands', "each slice of the balance earns its own tier's rate")
    .option('--tax <rate>', 'the share of interest that is withheld', '0%')
    .option(
      '--surcharge <rate>',
      'a surcharge that is also withheld, as a share of the tax; repeatable',
      addValue,
    )
    .option('--scale <n>', "the currency's decimal places", '2')
    .option('--json', 'print JSON')
    .action(showPlan);
}

function showPlan(flags: PlanFlags): void {
  const scale = parseWhole('--scale', flags.scale, SCALE_MAX);
  const request = requestOf(flags, scale);
  const { postings, interest, tax, yearlyYield } = planOf(request);
  const { amount } = request;
  const paidOut = amount + interest - tax;
  if (flags.json) {
    const facts = { scale, amount, interest, tax, paidOut, yearlyYield: formatRate(yearlyYield) };
    console.log(toJson({ postings: postings.map(postingJson), ...facts }));
    return;
  }
  const money = (minor: bigint) => formatMoney(minor, { code: '', numeric: 0, scale });
  console.log(postingsTable(postings, money));
  const afterTax = tax > 0n ? ` before ${money(tax)} of tax` : '';
  const percent = `${(yearlyYield / 10_000).toFixed(2)}%`;
  console.log(
    `\ninterest ${money(interest)}${afterTax}, yearly yield ${percent}; ${money(paidOut)} is paid out on ${formatDay(request.maturity)}`,
  );
}

function requestOf(flags: PlanFlags, scale: number): DepositPlanRequest {
  const ledger = { number: 0, currency: '', scale };
  const tiers = (flags.tier ?? []).map((text) => {
    const [above, rate, ...more] = text.split('=');
    if (rate === undefined || more.length > 0)
      throw new MisuseError(`--tier: write it as 2,500.00=5.5%, got '${text}'`);
    return { above: parseAmount(above!, ledger, '--tier'), rate: parseRate('--tier', rate) };
  });
  return {
    amount: parseAmount(flags.amount, ledger, '--amount'),
    rate: parseRate('--rate', flags.rate),
    start: parseDay('--start', flags.start),
    maturity: parseDay('--until', flags.until),
    post: flags.post,
    compound: flags.compound,
    dayCount: parseDayCount('--day-count', flags.dayCount),
    rounding: parseRounding('--rounding', flags.rounding),
    tiers,
    bands: flags.bands === true,
    tax: parsePercentage('--tax', flags.tax),
    surcharges: (flags.surcharge ?? []).map((text) => parsePercentage('--surcharge', text)),
  };
}

function planOf(request: DepositPlanRequest): DepositPlan {
  try {
    return planDeposit(request);
  } catch (error) {
    if (!(error instanceof BankError)) throw error;
    const message = error.message.replace(
      /^(\w+)[\w.]*:/,
      (_, field: string) => `--${FLAG_OF_FIELD[field] ?? field}:`,
    );
    throw new BankError(error.code, message);
  }
}

export function postingJson({ from, to, gross, tax }: PostedInterest): object {
  return { from: formatDay(from), to: formatDay(to), gross, tax };
}

export function postingsTable(
  postings: readonly PostedInterest[],
  money: (minor: bigint) => string,
): string {
  const rows = postings.map(({ from, to, gross, tax }) => [
    formatDay(from),
    formatDay(to),
    ...[gross, tax, gross - tax].map(money),
  ]);
  return table([['from', 'to', 'interest', 'tax', 'after tax'], ...rows], [2, 3, 4]);
}
