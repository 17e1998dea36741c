import type { Command } from 'commander';
import {
  benchGrowth,
  EMPTY_TRANSFERS,
  type GrowthFigures,
  type GrowthReport,
  STATEMENT_ROWS,
} from '../../bench/growth.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import {
  type FolderFlags,
  type LoadFlags,
  loadOf,
  runBench,
  withFolder,
  withLoad,
} from './run-bench.ts';

interface Flags extends LoadFlags, FolderFlags {
  readonly transfers: string;
  readonly turns: string;
  readonly seconds: string;
}

export function register(bench: Command): void {
  withFolder(
    withLoad(
      bench
        .command('growth')
        .description('rate, duplicates, statements and starts with large books, against empty ones')
        .option(
          '--transfers <n>',
          'in the large books; a million take some 80 MB, beside the log',
          '5000000',
        )
        .option('--turns <n>', 'how often each of the two is measured', '5')
        .option('--seconds <n>', 'how long the rate is measured in a turn', '10'),
    ),
  ).action((flags: Flags) => interruptible((signal) => run(flags, signal)));
}

async function run(flags: Flags, signal: AbortSignal): Promise<void> {
  const options = {
    transfers: parseWhole('--transfers', flags.transfers, 1_000_000_000, EMPTY_TRANSFERS),
    turns: parseWhole('--turns', flags.turns, 100, 1),
    seconds: parseWhole('--seconds', flags.seconds, 3_600, 1),
    ...loadOf(flags),
  };
  await runBench(flags, signal, (common) => benchGrowth({ ...options, ...common }), describe);
}

function describe(report: GrowthReport): string {
  const shown = (value: number): string => value.toLocaleString('en-US');
  const line = (name: string, empty: string, grown: string): string =>
    `${name.padEnd(32)}${empty.padStart(12)}${grown.padStart(15)}`;
  const figure = (name: string, key: keyof GrowthFigures): string =>
    line(name, shown(report.empty[key]), shown(report.grown[key]));
  return [
    line('transfers in the books', shown(EMPTY_TRANSFERS), shown(report.transfers)),
    figure('transfers/s', 'transfers_per_second'),
    figure("server's CPU a transfer, us", 'cpu_us_per_transfer'),
    figure('a duplicate in a batch, us', 'duplicate_us'),
    figure(`a statement of ${STATEMENT_ROWS} rows, ms`, 'statement_ms'),
    figure('a start, ms', 'start_ms'),
    `  rate of the large books against the empty ones, by turn: ${report.rate_ratios.join(', ')}`,
    `  filled in ${report.fill_seconds} s, ${report.books_bytes_per_transfer} bytes of books a transfer`,
  ].join('\n');
}
