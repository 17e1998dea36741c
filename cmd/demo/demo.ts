import type { Command } from 'commander';
import { dataFolder } from '../../live/cluster/data-folder.ts';
import { readInput } from '../../live/demo/input.ts';
import { runDemo } from '../../live/demo/run.ts';
import { parseEncoding } from '../../tools/migrate/csv/encodings.ts';
import { parseRateFlag } from '../../tools/migrate/replay/pacer.ts';
import { colouredVerdicts } from '../../tools/terminal/colour.ts';
import { EXIT_FAILED } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { Progress } from '../../tools/terminal/progress.ts';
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
    .description(
      "book a bank's year over three zones, lose one, get it back, and compare every balance",
    )
    .option('--input <file>', "a bank's book as CSV, .gz too (default: a generated one)")
    .option('--encoding <name>', 'of that book, such as gbk (default: as the file shows)')
    .option('--rate <rows>', 'rows a second, or max; windows under 5 s then show no rate', '2000')
    .option('--keep <dir>', 'where the zones keep their data; it is left there')
    .option('--json', 'one JSON line on stdout')
    .action((flags: Flags) => interruptible((signal) => demo(flags, signal)));
}

async function demo(flags: Flags, signal: AbortSignal): Promise<void> {
  const rate = parseRateFlag(flags.rate);
  const { book, expected } = await readInput(flags.input, parseEncoding(flags.encoding));
  const folder = dataFolder(flags.keep, 'demo');
  const progress = new Progress();
  try {
    const { report, debitsEqualCredits } = await runDemo({
      rows: book.rows,
      expected,
      rate,
      dataDir: folder.path,
      command: SERVER_COMMAND,
      progress,
      signal,
    });
    progress.done();
    if (flags.json) console.log(JSON.stringify(report));
    else console.log(colouredVerdicts(reportText(report, expected, debitsEqualCredits)));
    if (flags.keep !== undefined) console.error(`the data of all zones is in ${flags.keep}`);
    if (!report.ok) process.exitCode = EXIT_FAILED;
  } finally {
    progress.stop();
    folder.remove();
  }
}
