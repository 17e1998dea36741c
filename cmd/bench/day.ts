import type { Command } from 'commander';
import type { ComparedPhase, PhaseStats } from '../../bench/day/phases.ts';
import { type DayPlan, ROUNDS_MAX } from '../../bench/day/plan.ts';
import { benchDay, type DayBenchReport } from '../../bench/day/run.ts';
import { coloured } from '../../tools/terminal/colour.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseShare } from '../../tools/terminal/parse.ts';
import { table } from '../../tools/terminal/show.ts';
import { parseRates, withRates } from '../options/day-rates.ts';
import { flag, toggle, UNITS, whole } from './flags.ts';
import { count, preset } from './preset.ts';

const DUE_DEFAULT = 30_000;

export const day = preset({
  name: 'day',
  flags: {
    rates: { add: withRates, read: (command: Command) => parseRates(command.opts()) },
    borrowers: whole(
      '--borrowers',
      'number of borrowers, each with a loan of five accounts',
      200_000,
      [100, 10_000_000],
    ),
    dueShare: flag(
      '--due <share>',
      `share of the borrowers that each round charges (default: ${DUE_DEFAULT} borrowers, at most --borrowers divided by --rounds)`,
      null,
      parseShare,
    ),
    perSecond: whole('--rate', 'customer requests a second, throughout', 2_000, [1, 20_000]),
    crossings: flag(
      '--crossings <share>',
      'share of customer transfers that go between units, 0 to 1',
      0.1,
      parseShare,
    ),
    rounds: whole(
      '--rounds',
      'number of rounds; each measures customer latency with no other work, and while loans are read, interest is charged and cuts are taken',
      3,
      [1, ROUNDS_MAX],
    ),
    seconds: whole('--seconds', 'time in each round with only customer requests', 5, [1, 60]),
    units: UNITS,
    checks: toggle('--no-check', "leave out the 'day check' at the end"),
  },
  run: ({ borrowers, rounds, dueShare, ...options }) =>
    benchDay({ ...options, plan: planOf(borrowers, rounds, dueShare) }),
  describe,
  isOk: ({ ok }) => ok,
});

function planOf(borrowers: number, rounds: number, dueShare: number | null): DayPlan {
  const dueMax = Math.floor(borrowers / rounds);
  const due = dueShare === null ? Math.min(DUE_DEFAULT, dueMax) : Math.round(dueShare * borrowers);
  if (due >= 1 && due <= dueMax) return { borrowers, due, rounds };
  throw new MisuseError(
    `--due makes ${due} borrowers due in each round, but with ${rounds} rounds it must be 1 to ${dueMax}, because no borrower is charged twice; change --due or --rounds`,
  );
}

function describe(report: DayBenchReport): string {
  const { check, charges_per_second_beyond_reading: beyond } = report;
  return [
    table([
      [
        'customers',
        'seconds',
        'requests',
        'p50 ms',
        'p99 ms',
        'p50/alone',
        'p99/alone',
        'by round',
      ],
      rowOf('alone', report.alone),
      rowOf('during reading', report.reading),
      rowOf('during charging', report.charging),
      rowOf('alone before cuts', report.alone_before_cuts),
      rowOf(`during ${report.cuts} cuts`, report.cut),
      rowOf('just after them', report.after_cut),
    ]),
    '',
    table([
      [
        'requests refused or failed',
        `${count(report.refused_or_failed)} of ${count(report.requests)}`,
      ],
      ['loans opened', `${count(report.borrowers)} in ${report.fill_seconds} s`],
      ['loans read', `${count(report.loans_read_per_second)}/s`],
      [
        'borrowers charged',
        `${count(report.charges_per_second)}/s${beyond === null ? '' : `; ${count(beyond)}/s without the time of reading`}`,
      ],
      ['accounts checked', check === null ? 'none' : `${count(check.accounts_per_second)}/s`],
      ['load average', `${report.load_average}`],
    ]),
    ...report.wrong.map((text) => coloured('red', `FAIL: ${text}`)),
  ].join('\n');
}

function rowOf(name: string, phase: PhaseStats | ComparedPhase): string[] {
  const { seconds, requests, latency_ms: latency } = phase;
  const row = [name, `${seconds}`, count(requests), `${latency.p50}`, `${latency.p99}`];
  if (!('p99_ratio' in phase)) return row;
  const ratios = [[phase.p50_ratio], [phase.p99_ratio], phase.p99_ratios_by_round];
  return [...row, ...ratios.map((some) => some.map((ratio) => ratio ?? '-').join(', '))];
}
