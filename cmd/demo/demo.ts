import type { Command } from 'commander';
import { withDataFolder } from '../../live/cluster/data-folder.ts';
import type { ExpectedBalances } from '../../live/demo/input.ts';
import { readDemoInput } from '../../live/demo/input.ts';
import type { DemoReport } from '../../live/demo/run.ts';
import { runDemo } from '../../live/demo/run.ts';
import { parseEncoding } from '../../tools/migrate/csv/encodings.ts';
import { parseRateFlag } from '../../tools/migrate/replay/pacer.ts';
import { colouredVerdicts } from '../../tools/terminal/colour.ts';
import { EXIT_FAILED } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { withProgress } from '../../tools/terminal/progress.ts';
import { SERVER_COMMAND } from '../servers/server-command.ts';

interface Flags {
  readonly input?: string;
  readonly encoding?: string;
  readonly rate: string;
  readonly keep?: string;
  readonly json?: true;
}

/**
 * Adds `demo`, which books sample transactions on a local cluster while one zone is killed and
 * restarted. `npm start` runs it too.
 */
export function register(program: Command): void {
  program
    .command('demo')
    .option(
      '--input <file>',
      "a bank's transactions as CSV, which may be gzipped (default: generated ones)",
    )
    .option('--encoding <name>', 'encoding of that file, such as gbk (default: detected)')
    .option(
      '--rate <rows>',
      'rows to book per second, or max; the report shows no rate for a phase shorter than 5 s',
      '2000',
    )
    .option('--keep <dir>', "keep the servers' data in this folder")
    .option('--json', 'print one line of JSON')
    .action((flags: Flags) => interruptible((signal) => demo(flags, signal)));
}

async function demo(flags: Flags, signal: AbortSignal): Promise<void> {
  const rate = parseRateFlag(flags.rate);
  const { book, expected } = await readDemoInput(flags.input, parseEncoding(flags.encoding));
  await withDataFolder(flags.keep, 'demo', async (dataDir) => {
    const { report, debitsEqualCredits } = await withProgress((progress) =>
      runDemo({
        rows: book.rows,
        expected,
        rate,
        dataDir,
        command: SERVER_COMMAND,
        progress,
        signal,
      }),
    );
    if (flags.json) console.log(JSON.stringify(report));
    else console.log(colouredVerdicts(reportText(report, expected, debitsEqualCredits)));
    if (flags.keep !== undefined) console.error(`the data of all zones is in ${flags.keep}`);
    if (!report.ok) process.exitCode = EXIT_FAILED;
  });
}

/** Formats the demo's checks and measurements for people. */
function reportText(
  report: DemoReport,
  expected: ExpectedBalances,
  debitsEqualCredits: boolean,
): string {
  const { rows, transfers_per_second: rate } = report;
  const line = (ok: boolean, text: string) => `  ${ok ? 'ok   ' : 'WRONG'} ${text}`;
  const perSecond = (value: number | null) =>
    value === null ? 'window under 5 s' : `${Math.round(value).toLocaleString('en-US')}/s`;
  const exact = report.balances_exact.toLocaleString('en-US');
  const asRecorded =
    report.balances_exact === expected.balancesExact &&
    report.balance_off_max === expected.balanceOffMax;
  return [
    line(report.acknowledged === rows, `${rows.toLocaleString('en-US')} rows booked`),
    line(
      asRecorded,
      `${exact} balances equal to the bank's record, none more than ${report.balance_off_max} minor units off`,
    ),
    ...(expected.balancesExact < rows
      ? [`        (the record is rounded: its own amounts add up to as many matches)`]
      : []),
    line(debitsEqualCredits, 'debits = credits, in every unit of every zone and between the units'),
    line(report.acknowledged_lost === 0, `${report.acknowledged_lost} acknowledged transfers lost`),
    line(report.duplicates === 0, `${report.duplicates} booked twice`),
    line(report.zones_equal, 'the books of all zones are equal'),
    `        transfers: before the loss ${perSecond(rate.before)}, during ${perSecond(rate.during)}, after ${perSecond(rate.after)}`,
    `        longest time without an answer: ${report.longest_gap_ms} ms`,
  ].join('\n');
}
