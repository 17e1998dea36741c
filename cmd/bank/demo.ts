import { mkdirSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { type BankReport, bankDemo, type InstalmentsReport } from '../../bench/bank/demo.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { table } from '../../tools/terminal/show.ts';
import { asGiven, flag, toggle, whole } from '../bench/flags.ts';
import { preset } from '../bench/preset.ts';

export const register = preset({
  name: 'demo',
  flags: {
    borrowers: whole('--borrowers', 'how many', 1_000, [10, 100_000]),
    days: whole('--days', 'how many business days', 365, [8, 730]),
    archive: flag(
      '--archive-days <n>',
      'after every n days, back up, and archive what is n days old',
      null,
      asGiven,
    ),
    hasFaults: toggle('--faults', 'run two day jobs at once, and kill them and the leading server'),
    out: flag(
      '--out <dir>',
      'where to keep the lists of bookings (default: a new temporary folder)',
      null,
      asGiven,
    ),
  },
  run: ({ archive, out, ...options }) => {
    const archiveDays =
      archive === null ? undefined : parseWhole('--archive-days', archive, options.days >> 1, 1);
    const outDir = resolve(out ?? mkdtempSync(join(tmpdir(), 'evenkeel-bank-')));
    mkdirSync(outDir, { recursive: true });
    return bankDemo({ ...options, archiveDays, outDir, units: 4 });
  },
  describe,
  isOk: ({ ok }) => ok,
});

function describe(report: BankReport): string {
  const { borrowers, days, seconds, draws, repayments, charges, totals, interest, archive } =
    report;
  const { savers } = report;
  const agreement = report.ok
    ? 'Python has worked out the same charges, totals, collections, schedules and postings from the lists, to the minor unit'
    : `${report.wrong_count} things are wrong`;
  return [
    `${borrowers} borrowers and ${days} days in ${seconds} s, ${report.runners === 1 ? 'one runner' : 'two runners at once'}`,
    `${draws} draws and ${repayments} repayments while days closed: none was refused, and ${report.after_cut} came after the cut`,
    `${charges} charges and ${totals} totals, ${interest} of interest`,
    ...describeInstalments(report.instalments),
    `${savers.deposits} deposits: ${savers.postings} postings with ${savers.interest} of interest and ${savers.tax} of tax; ${savers.closed} have matured or were closed`,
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
    `new terms were agreed ${report.new_terms} times; late fees and penalty interest came to ${report.late_charges}, and ${report.waived} were waived`,
    'the loan book, with the credit lines:',
    ...book.split('\n').map((line) => `  ${line}`),
    ...(killed === 0 ? [] : [`a runner was killed ${killed} times while it collected`]),
  ];
}
