import type { Command } from 'commander';
import { withDataFolder } from '../../live/cluster/data-folder.ts';
import { readInput } from '../../live/demo/input.ts';
import { runDemo } from '../../live/demo/run.ts';
import { parseEncoding } from '../../tools/migrate/csv/encodings.ts';
import { parseRateFlag } from '../../tools/migrate/replay/pacer.ts';
import { colouredVerdicts } from '../../tools/terminal/colour.ts';
import { EXIT_FAILED } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { withProgress } from '../../tools/terminal/progress.ts';
import { SERVER_COMMAND } from '../servers/server-command.ts';
import { reportText } from './report.ts';

interface Flags {
  readonly input?: string;
  readonly encoding?: string;
  readonly rate: string;
  readonly keep?: string;
  readonly json?: true;
}

/** Adds `demo`, which `npm start` runs as well. */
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
      'rows a second, or max; no rate is reported for a phase under 5 s',
      '2000',
    )
    .option('--keep <dir>', "keep the servers' data in this folder")
    .option('--json', 'print one line of JSON')
    .action((flags: Flags) => interruptible((signal) => demo(flags, signal)));
}

async function demo(flags: Flags, signal: AbortSignal): Promise<void> {
  const rate = parseRateFlag(flags.rate);
  const { book, expected } = await readInput(flags.input, parseEncoding(flags.encoding));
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
