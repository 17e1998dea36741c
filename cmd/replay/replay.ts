import type { Command } from 'commander';
import { EvenkeelClient } from '../../client/index.ts';
import { readBook } from '../../tools/migrate/book/csv.ts';
import { parseEncoding } from '../../tools/migrate/csv/encodings.ts';
import { parseRateFlag } from '../../tools/migrate/replay/pacer.ts';
import { reportJson, reportText } from '../../tools/migrate/replay/report.ts';
import { runBook } from '../../tools/migrate/replay/run-book.ts';
import { colouredVerdicts } from '../../tools/terminal/colour.ts';
import { EXIT_FAILED } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { addressesOf } from '../cluster/addresses.ts';
import { type ConnectionFlags, withConnection } from '../cluster/connect.ts';
import { clientCredentials } from '../cluster/credentials.ts';
import { withOutage } from '../cluster/outage.ts';
import { withProbe } from '../cluster/probe.ts';

/** Default `--wait`. A long batch run tolerates a longer outage than an interactive command. */
const WAIT_SECONDS = 60;

/**
 * How long `replay` waits after Ctrl-C for responses in flight, so that it can count every booked
 * row.
 */
const DRAIN_MS = 5_000;

const HELP = `
Each transaction_id is booked only once, so files may overlap. If a row
contradicts what is already booked under its id, the command names its line and
books nothing from the file. After Ctrl-C, an outage or a refused row, run the
same command again to book the rest.

The balance after each row is compared with recorded_balance_haler, starting
from each customer's balance before the file. Book nothing else on these
accounts meanwhile. The result is printed even if the command fails.

Exit codes:
  0  all rows are booked, and each balance follows from the one before it
  1  not all rows are booked, or a balance is wrong
  2  the file or an option is wrong; nothing was done`;

interface Flags extends ConnectionFlags {
  readonly rate: string;
  readonly encoding?: string;
}

/**
 * Adds `replay`, which books a CSV file of bank transactions into a running cluster. It is
 * idempotent: a second run books nothing twice.
 */
export function register(program: Command): void {
  withConnection(
    program
      .command('replay <file>')
      .option('--rate <rows>', 'rows a second, or max', '2000')
      .option(
        '--encoding <name>',
        'encoding of the file, such as gbk or windows-1250 (default: detected)',
      )
      .addHelpText('after', HELP),
    WAIT_SECONDS,
  ).action(replay);
}

async function replay(file: string, flags: Flags): Promise<void> {
  const rate = parseRateFlag(flags.rate);
  const encoding = parseEncoding(flags.encoding);
  const { rows } = await readBook(file, { encoding, note: console.error });
  const addresses = addressesOf(flags);
  const clients = addresses.map(
    (_, i) =>
      new EvenkeelClient({
        addresses: [...addresses.slice(i), ...addresses.slice(0, i)],
        ...clientCredentials(flags),
        retryWindowMs: flags.wait.ms,
      }),
  );
  const close = () => {
    for (const client of clients) client.close();
  };
  let closing: NodeJS.Timeout | undefined;
  try {
    const run = await interruptible((signal) => {
      signal.addEventListener('abort', () => {
        closing = setTimeout(close, DRAIN_MS);
      });
      return withProbe(addresses, flags.wait, () => runBook({ clients, rows, rate, signal }));
    });
    console.log(flags.json ? reportJson(run) : colouredVerdicts(reportText(run)));
    if (!run.ok) process.exitCode = EXIT_FAILED;
    if (run.failure !== null) throw await withOutage(run.failure, flags);
  } finally {
    clearTimeout(closing);
    close();
  }
}
