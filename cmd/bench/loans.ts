import {
  benchLoans,
  type CpuComparison,
  type CpuMs,
  type LoansBenchReport,
} from '../../bench/loans/run.ts';
import { coloured } from '../../tools/terminal/colour.ts';
import { table } from '../../tools/terminal/show.ts';
import { UNITS, whole } from './flags.ts';
import { count, preset } from './preset.ts';

export const loans = preset({
  name: 'loans',
  flags: {
    loans: whole('--loans', 'number of loans of each kind', 28_000, [56, 1_000_000]),
    months: whole('--months', 'term of the loan that is read', 360, [2, 600]),
    units: UNITS,
  },
  run: benchLoans,
  describe,
  isOk: ({ ok }) => ok,
});

function describe(report: LoansBenchReport): string {
  const [loans, last] = [count(report.loans), `  in month ${report.months}`];
  return [
    table([
      ['CPU time', 'client ms', 'servers ms', 'ratio'],
      rowOf('a day without loans', report.empty_day),
      ...rowsOf(`  more for ${loans} credit lines`, `  or ${loans} instalment loans`, report.day),
      ...rowsOf('a command reads a loan in month 1', last, report.fresh_read),
      ...rowsOf('a service reads a loan in month 1', last, report.kept_read),
    ]),
    `load average ${report.load_average}`,
    ...report.wrong.map((text) => coloured('red', `FAIL: ${text}`)),
  ].join('\n');
}

function rowsOf(
  first: string,
  second: string,
  { base, compared, ratio }: CpuComparison,
): string[][] {
  return [rowOf(first, base), rowOf(second, compared, `${ratio}`)];
}

function rowOf(name: string, { client_ms, servers_ms }: CpuMs, ratio = ''): string[] {
  return [name, `${client_ms}`, `${servers_ms}`, ratio];
}
