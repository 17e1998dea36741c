import {
  benchGrowth,
  EMPTY_TRANSFERS,
  type GrowthMetrics,
  type GrowthReport,
  STATEMENT_ROWS,
} from '../../bench/growth.ts';
import { flag, LOAD, mainIn, whole } from './flags.ts';
import { count, preset } from './preset.ts';

export const growth = preset({
  name: 'growth',
  flags: {
    transfers: whole(
      '--transfers',
      'transfers in the large books; a million take about 80 MB, plus the log',
      5_000_000,
      [EMPTY_TRANSFERS, 1_000_000_000],
    ),
    rounds: whole('--turns', 'how many times each side of the comparison is measured', 5, [1, 100]),
    seconds: whole('--seconds', 'how long the rate is measured in each run', 10, [1, 3_600]),
    ...LOAD,
    otherMain: flag(
      '--checkout <dir>',
      'compare with the checkout in DIR, on equally large books; its packages must be installed',
      null,
      mainIn,
    ),
  },
  run: benchGrowth,
  describe,
});

function describe(report: GrowthReport): string {
  const line = (name: string, empty: string, grown: string): string =>
    `${name.padEnd(32)}${empty.padStart(12)}${grown.padStart(15)}`;
  const metric = (name: string, key: keyof GrowthMetrics): string =>
    line(name, count((report.other ?? report.empty)![key]), count(report.grown[key]));
  return [
    ...(report.other ? [line('', 'the other', 'this checkout')] : []),
    line(
      'transfers in the books',
      count(report.other ? report.transfers : EMPTY_TRANSFERS),
      count(report.transfers),
    ),
    metric('transfers/s', 'transfers_per_second'),
    metric("server's CPU a transfer, us", 'cpu_us_per_transfer'),
    metric('a duplicate in a batch, us', 'duplicate_us'),
    metric(`a statement of ${STATEMENT_ROWS} rows, ms`, 'statement_ms'),
    metric('a look-up by user data, ms', 'lookup_ms'),
    metric('memory an account, bytes', 'memory_bytes_per_account'),
    metric('a start, ms', 'start_ms'),
    `  the right rate over the left one, by run: ${report.rate_ratios.join(', ')}`,
    `  filled in ${report.fill_seconds} s, ${report.books_bytes_per_transfer} bytes of books a transfer, with the accounts`,
  ].join('\n');
}
