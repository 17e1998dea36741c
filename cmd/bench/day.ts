import type { Command } from 'commander';
import type { ComparedPhase, Phase } from '../../bench/day/phases.ts';
import { type Plan, ROUNDS_MAX } from '../../bench/day/plan.ts';
import { benchDay, type DayBenchReport } from '../../bench/day/run.ts';
import { coloured } from '../../tools/terminal/colour.ts';
import { EXIT_FAILED, MisuseError } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { parseShare, parseWhole } from '../../tools/terminal/parse.ts';
import { table } from '../../tools/terminal/show.ts';
import { parseRates, type RateFlags, withRates } from '../options/day-rates.ts';
import { type FolderFlags, runBench, withFolder } from './run-bench.ts';

interface Flags extends FolderFlags, RateFlags {
  readonly borrowers: string;
  readonly due?: string;
  readonly rate: string;
  readonly crossings: string;
  readonly rounds: string;
  readonly seconds: string;
  readonly units: string;
  readonly check: boolean;
}

const DUE_DEFAULT = 30_000;

export function register(bench: Command): void {
  withFolder(
    withRates(bench.command('day'))
      .description("what a bank's cut, interest and charges cost customers, and how fast they are")
      .option('--borrowers <n>', 'each has a loan of five accounts', '200000')
      .option(
        '--due <share>',
        `share of them that each round charges (default: ${DUE_DEFAULT} borrowers, or all that a round can have)`,
      )
      .option('--rate <n>', 'requests of customers a second throughout', '2000')
      .option('--crossings <share>', 'share of their transfers between units, 0 to 1', '0.1')
      .option('--rounds <n>', 'of customers alone, and beside reading, charging and cuts', '3')
      .option('--seconds <n>', 'how long customers are alone in a round', '5')
      .option('--units <n>', 'shards of the books', '4')
      .option('--no-check', "leave out the 'day check' at the end"),
  ).action((flags: Flags) => interruptible((signal) => run(flags, signal)));
}

async function run(flags: Flags, signal: AbortSignal): Promise<void> {
  const options = {
    plan: planOf(flags),
    perSecond: parseWhole('--rate', flags.rate, 20_000, 1),
    crossings: parseShare('--crossings', flags.crossings),
    seconds: parseWhole('--seconds', flags.seconds, 60, 1),
    units: parseWhole('--units', flags.units, 64, 1),
    checks: flags.check,
    rates: parseRates(flags),
  };
  const { ok } = await runBench(
    flags,
    signal,
    (common) => benchDay({ ...options, ...common }),
    describe,
  );
  if (!ok) process.exitCode = EXIT_FAILED;
}

function planOf(flags: Flags): Plan {
  const borrowers = parseWhole('--borrowers', flags.borrowers, 10_000_000, 100);
  const rounds = parseWhole('--rounds', flags.rounds, ROUNDS_MAX, 1);
  const dueMax = Math.floor(borrowers / rounds);
  const due =
    flags.due === undefined
      ? Math.min(DUE_DEFAULT, dueMax)
      : Math.round(parseShare('--due', flags.due) * borrowers);
  if (due >= 1 && due <= dueMax) return { borrowers, due, rounds };
  throw new MisuseError(
    `--due makes ${due} borrowers due, and each of ${rounds} rounds needs 1 to ${dueMax} of its own; change --due or --rounds`,
  );
}

const count = (value: number) => value.toLocaleString('en-US');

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

function rowOf(name: string, phase: Phase | ComparedPhase): string[] {
  const { seconds, requests, latency_ms: latency } = phase;
  const row = [name, `${seconds}`, count(requests), `${latency.p50}`, `${latency.p99}`];
  if (!('p99_ratio' in phase)) return row;
  const ratios = [[phase.p50_ratio], [phase.p99_ratio], phase.p99_ratios_by_round];
  return [...row, ...ratios.map((some) => some.map((ratio) => ratio ?? '-').join(', '))];
}
