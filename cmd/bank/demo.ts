import { mkdirSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import type { Command } from 'commander';
import { type BankReport, bankDemo, type InstalmentsReport } from '../../bench/bank/demo.ts';
import { EXIT_FAILED } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { table } from '../../tools/terminal/show.ts';
import { type FolderFlags, runBench, withFolder } from '../bench/run-bench.ts';

interface Flags extends FolderFlags {
  readonly borrowers: string;
  readonly days: string;
  readonly archiveDays?: string;
  readonly faults?: true;
  readonly out?: string;
}

export function register(bank: Command): void {
  withFolder(
    bank
      .command('demo')
      .option('--borrowers <n>', 'how many', '1000')
      .option('--days <n>', 'how many business days', '365')
      .option('--archive-days <n>', 'after every n days, back up, and archive what is n days old')
      .option('--faults', 'run two day jobs at once, and kill them and the leading server')
      .option(
        '--out <dir>',
        'where to keep the lists of bookings (default: a new temporary folder)',
      ),
  ).action((flags: Flags) => interruptible((signal) => run(flags, signal)));
}

async function run(flags: Flags, signal: AbortSignal): Promise<void> {
  const days = parseWhole('--days', flags.days, 730, 8);
  const options = {
    borrowers: parseWhole('--borrowers', flags.borrowers, 100_000, 10),
    days,
    archiveDays:
      flags.archiveDays === undefined
        ? undefined
        : parseWhole('--archive-days', flags.archiveDays, days >> 1, 1),
    hasFaults: flags.faults === true,
    outDir: resolve(flags.out ?? mkdtempSync(join(tmpdir(), 'evenkeel-bank-'))),
  };
  mkdirSync(options.outDir, { recursive: true });
  const report = await runBench(
    flags,
    signal,
    (common) => bankDemo({ ...options, ...common, units: 4 }),
    describe,
  );
  if (!report.ok) process.exitCode = EXIT_FAILED;
}

function describe(report: BankReport): string {
  const { borrowers, days, seconds, draws, repayments, charges, totals, interest, archive } =
    report;
  const agreement = report.ok
    ? 'Python has worked out the same charges, totals, collections and schedules from the lists, to the minor unit'
    : `${report.wrong_count} things are wrong`;
  return [
    `${borrowers} borrowers and ${days} days in ${seconds} s, ${report.runners === 1 ? 'one runner' : 'two runners at once'}`,
    `${draws} draws and ${repayments} repayments while days closed: none was refused, and ${report.after_cut} came after the cut`,
    `${charges} charges and ${totals} totals, ${interest} of interest`,
    ...describeInstalments(report.instalments),
    ...[...report.kills, ...report.instalments.kills].map(
      ({ server, during, day }) => `server ${server} was killed during the ${during} of ${day}`,
    ),
    ...(archive
      ? [
          `${archive.horizons} horizons: ${archive.deleted} of ${archive.payments} ordinary payments were deleted`,
        ]
      : []),
    report.compared ? agreement : 'python3 is missing, so the interest is not compared: install it',
    ...report.wrong,
    `the lists and the Python program are in ${report.folder}`,
  ].join('\n  ');
}

function describeInstalments(report: InstalmentsReport): string[] {
  const { car, arrears, write_offs: lost, runners_killed: killed } = report;
  const amiss = `, ${report.collected_twice} taken twice and ${report.left_out} left out`;
  const book = table([
    ['days past due', 'loans', 'principal', 'due'],
    ...report.loan_book.map(({ from_days: from, to_days: to, loans, principal, due }) => [
      to === null ? `${from} or more` : from === to ? `${to}` : `${from} to ${to}`,
      `${loans}`,
      principal,
      due,
    ]),
  ]);
  return [
    `${report.borrowers} more borrowers with ${report.loans} instalment loans: ${report.collections} collections${report.left_out === null ? '' : amiss}`,
    `a car for ${car.price}: ${car.down} down, twelve rents of ${car.rent} and a balloon of ${car.balloon}; ${car.owed} is still owed`,
    `loan ${arrears.loan} of borrower ${arrears.borrower} is ${arrears.days_past_due} days past due with ${arrears.due}; ${report.refused_draws} draws were refused for arrears`,
    `${lost.loans} loans were written off with ${lost.amount}, of which ${lost.recovered} is recovered`,
    'the loan book, with the credit lines:',
    ...book.split('\n').map((line) => `  ${line}`),
    ...(killed === 0 ? [] : [`a runner was killed ${killed} times while it collected`]),
  ];
}
