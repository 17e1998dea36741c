import { workedEntry } from '../../bank/control-records/entries.ts';
import {
  type Day,
  formatDay,
  type Institution,
  type Loan,
  openInstitution,
  workDays,
} from '../../bank/index.ts';
import { collect } from '../../bank/instalments/collect.ts';
import { allowNumberedLoans } from '../../bank/institution/version.ts';
import { dueDay } from '../../bank/interest/periods.ts';
import { inBatches } from '../../bank/loans/uncharged.ts';
import { SETTLE_MS_MAX } from '../on-cluster.ts';
import { inRounds } from '../runner/rounds.ts';
import { type BenchLoanKind, DATES, lateAmong, lend, loansOfDate, payInPart } from './book.ts';
import {
  type CpuTime,
  charterFor,
  closeThrough,
  cpuOf,
  cpuOfOne,
  type LoanBench,
} from './stage.ts';

/**
 * Average CPU time of one business day, including its close, for each lender: with credit lines,
 * with instalment loans, and without loans.
 */
export interface DayCpu extends Record<BenchLoanKind | 'empty', CpuTime> {
  readonly wrong: readonly string[];
}

interface Lender {
  readonly institution: Institution;
  /** The loans, grouped by the day of the month on which they are due. Index 0 is the 1st. */
  readonly loans: readonly (readonly Loan[])[];
  /**
   * The instalment loans that fall into arrears, grouped by the day of the month on which they are
   * due.
   */
  readonly late: readonly (readonly Loan[])[];
  /** One message for each day whose end-of-day work booked an unexpected number of charges. */
  readonly wrong: string[];
}

const ROUNDS = 2;
const DAYS_A_ROUND = 3;
/**
 * Number of days per month whose end-of-day work is run. Loans that are due on later dates are only
 * read on those days.
 */
const WORKED = ROUNDS * DAYS_A_ROUND;
const DAYS_LATE = 10;
const DAYS_MAX = 92;

/**
 * Measures the CPU time of the end-of-day work in the month of the second instalments. A lender
 * without loans gives the fixed cost of a day.
 */
export async function measureDays(stage: LoanBench, perDate: number): Promise<DayCpu> {
  const { cluster, progress, onWait, signal } = stage;
  progress('opening loans');
  const lines = await openLender(stage, 7001, 'lines', perDate);
  const instalments = await openLender(stage, 7002, 'instalments', perDate);
  const empty = await openLender(stage, 7003, 'lines', 0);
  const all = [lines, instalments, empty];
  const start = lines.institution.firstDay;
  const firstOf = (month: number) => dueDay({ start, count: 0, every: 1, step: 'months' }, month);
  await skipTo(all, start + DATES - 1);
  for (const { institution, loans } of all)
    await lend(institution, loans.flat(), (count) => {
      signal?.throwIfAborted();
      onWait?.(`${count} loans of ${institution.ledger.currency} are open`);
    });

  progress('the first instalments');
  await skipTo(all, firstOf(1) - 1);
  for (let date = 0; date < WORKED; date += 1) {
    signal?.throwIfAborted();
    await closeThrough(institutionsOf(all), firstOf(1) + date - 1);
    for (const lender of all) await work(lender, perDateOf(lender));
  }
  await skipTo(all, firstOf(2) - 1);
  // Loans in arrears cost CPU time every day, so also collect those whose due dates were skipped.
  for (const some of Map.groupBy(
    instalments.late.slice(WORKED).flat(),
    ({ unit }) => unit,
  ).values())
    for (const batch of inBatches(some)) await collect(batch, firstOf(2) - 1);
  await cluster.seal(SETTLE_MS_MAX);

  const days = (lender: Lender) => {
    let date = 0;
    return () =>
      cpuOf(stage, async () => {
        for (const end = date + DAYS_A_ROUND; date < end; date += 1) {
          signal?.throwIfAborted();
          const paying = lender.late.at(date - DAYS_LATE)!;
          await payInPart(lender.institution, paying);
          await closeThrough([lender.institution], firstOf(2) + date - 1);
          await work(lender, perDateOf(lender) + paying.length);
        }
        // Include the writes to books and audit logs, which servers do after they have answered.
        await cluster.seal(SETTLE_MS_MAX);
      });
  };
  const cpu = await inRounds(
    { rounds: ROUNDS, alternates: true, progress },
    { lines: days(lines), empty: days(empty), instalments: days(instalments) },
  );
  return {
    lines: cpuOfOne(cpu.lines, WORKED),
    instalments: cpuOfOne(cpu.instalments, WORKED),
    empty: cpuOfOne(cpu.empty, WORKED),
    wrong: all.flatMap(({ wrong }) => wrong),
  };
}

async function openLender(
  { client }: LoanBench,
  ledger: number,
  kind: BenchLoanKind,
  perDate: number,
): Promise<Lender> {
  const charter = charterFor(perDate === 0 ? 'empty' : kind, ledger, DAYS_MAX);
  const { institution } = await openInstitution(client, charter);
  if (kind === 'instalments') await allowNumberedLoans(institution);
  const loans = Array.from({ length: DATES }, (_, i) => loansOfDate(institution, kind, perDate, i));
  const late = loans.map((some) => (kind === 'lines' ? [] : lateAmong(some)));
  return { institution, loans, late, wrong: [] };
}

function institutionsOf(lenders: readonly Lender[]): Institution[] {
  return lenders.map(({ institution }) => institution);
}

function perDateOf({ loans }: Lender): number {
  return loans[0]!.length;
}

/** Closes all days before `day`, and records their end-of-day work as done without running it. */
async function skipTo(lenders: readonly Lender[], day: Day): Promise<void> {
  await closeThrough(institutionsOf(lenders), day - 1);
  for (const { controlRecords } of institutionsOf(lenders))
    await controlRecords.enter(day - 1, 'the work', [workedEntry(day - 1)]);
}

/**
 * Runs the outstanding end-of-day work without a rate limit, and records a problem for each day
 * that does not have `expected` charges.
 */
async function work({ institution, wrong }: Lender, expected: number): Promise<void> {
  for await (const { day, charges } of workDays(institution))
    if (charges !== expected)
      wrong.push(
        `${institution.ledger.currency} had ${charges} of ${expected} charges on ${formatDay(day)}`,
      );
}
