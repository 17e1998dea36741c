// `loan plan` needs no cluster. It imports individual files, so that it starts without loading the
// client.

import type { Command } from 'commander';
import { formatDay, parseDay } from '../../bank/basics/dates.ts';
import { DAY_COUNTS } from '../../bank/interest/day-count.ts';
import { formatRate, parseRate } from '../../bank/interest/rate.ts';
import { type Plan, planLoan } from '../../bank/schedule/plan.ts';
import { parseDayCount, parseRounding } from '../../bank/schedule/text.ts';
import { formatMoney } from '../../tools/terminal/money.ts';
import { parseAmount, parseWhole } from '../../tools/terminal/parse.ts';
import { table, toJson } from '../../tools/terminal/show.ts';
import {
  amountsOf,
  COUNT,
  EVERY,
  SCALE_MAX,
  type ScheduleFlags,
  scheduleOf,
  withFlagName,
  withShape,
} from './schedule-flags.ts';

interface PlanFlags extends ScheduleFlags {
  readonly rate: string;
  readonly start: string;
  readonly dayCount: string;
  readonly rounding: string;
  readonly scale: string;
  readonly fee?: string;
  readonly instalmentFee?: string;
  readonly finalFee?: string;
  readonly json?: true;
}

/** Adds `loan` with only its subcommand `plan`, which avoids loading the other subcommands. */
export function register(program: Command): void {
  addPlan(program.command('loan'));
}

export function addPlan(loan: Command): void {
  withShape(
    loan
      .command('plan')
      .requiredOption('--principal <amount>', 'the amount that is paid out')
      .requiredOption('--rate <rate>', 'the yearly rate, such as 12%')
      .requiredOption('--start <date>', 'the day of the payout, from which due days are counted')
      .requiredOption(...COUNT)
      .requiredOption(...EVERY)
      .requiredOption('--day-count <name>', `one of ${DAY_COUNTS.join(', ')}`),
  )
    .option('--fee <amount>', 'what the borrower pays at the payout')
    .option('--instalment-fee <amount>', 'what the borrower pays on top of each instalment')
    .option('--final-fee <amount>', 'what the borrower pays on top of the last instalment')
    .option('--rounding <rule>', 'how interest is rounded: even, nearest or carry', 'even')
    .option('--scale <n>', "the currency's decimal places", '2')
    .option('--json', 'print JSON')
    .action(showPlan);
}

function showPlan(flags: PlanFlags): void {
  const scale = parseWhole('--scale', flags.scale, SCALE_MAX);
  const { principal, schedule, interest, fees, effectiveRate } = planOf(flags, scale);
  const [total, rate] = [principal + interest, formatRate(effectiveRate)];
  if (flags.json) {
    const rows = schedule.map((row) => ({ ...row, due: formatDay(row.due) }));
    console.log(
      toJson({ schedule: rows, scale, principal, interest, total, fees, effectiveRate: rate }),
    );
    return;
  }
  const money = (minor: bigint) => formatMoney(minor, { code: '', numeric: 0, scale });
  let left = principal;
  const rows = schedule.map((row, i) => {
    left -= row.principal;
    const amounts = [row.principal + row.interest, row.principal, row.interest, left];
    return [`${i + 1}`, formatDay(row.due), ...amounts.map(money)];
  });
  const head = ['', 'due', 'instalment', 'principal', 'interest', 'principal left'];
  const sums = ['', 'total', ...[total, principal, interest].map(money)];
  console.log(table([head, ...rows, sums], [0, 2, 3, 4, 5]));
  const withFees = fees === 0n ? '' : ` with ${money(fees)} of fees`;
  console.log(`\ntotal cost ${money(interest + fees)}${withFees}, effective yearly rate ${rate}`);
}

function planOf(flags: PlanFlags, scale: number): Plan & { principal: bigint } {
  const ledger = { number: 0, currency: '', scale };
  const request = {
    ...scheduleOf(flags),
    ...amountsOf(flags, ledger),
    fee: parseAmount(flags.fee ?? '0', ledger, '--fee'),
    instalmentFee: parseAmount(flags.instalmentFee ?? '0', ledger, '--instalment-fee'),
    finalFee: parseAmount(flags.finalFee ?? '0', ledger, '--final-fee'),
    start: parseDay('--start', flags.start),
    rate: parseRate('--rate', flags.rate),
    dayCount: parseDayCount('--day-count', flags.dayCount),
    rounding: parseRounding('--rounding', flags.rounding),
  };
  try {
    return { ...planLoan(request), principal: request.principal };
  } catch (error) {
    return withFlagName(error);
  }
}
