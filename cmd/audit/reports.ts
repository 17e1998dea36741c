import { setImmediate as turn } from 'node:timers/promises';
import type { Command } from 'commander';
import { type Bundle, openBundle } from '../../tools/audit-reports/bundle/bundle.ts';
import { survey } from '../../tools/audit-reports/bundle/transfers.ts';
import { camt053 } from '../../tools/audit-reports/formats/camt053.ts';
import { checkScope, indexPostings } from '../../tools/audit-reports/formats/camt053-scope.ts';
import { csv } from '../../tools/audit-reports/formats/csv.ts';
import { journal } from '../../tools/audit-reports/formats/journal.ts';
import { ValueDays } from '../../tools/audit-reports/formats/value-days.ts';
import { writeReport } from '../../tools/audit-reports/formats/write-report.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { parseId, parseLedger } from '../../tools/terminal/parse.ts';
import { Progress } from '../../tools/terminal/progress.ts';

interface Flags {
  readonly output?: string;
}

interface CamtFlags extends Flags {
  readonly account?: string;
  readonly ledger?: string;
  readonly currency?: string;
}

/**
 * Begins a step of the work. Gives the function to call now and then with the part that is done.
 */
type Begin = (what: string, total?: number) => (done: number) => Promise<void>;

interface Report {
  /** `pieces` is the text, and `count` tells roughly how many pieces there are. */
  readonly pieces: Iterable<string>;
  readonly count: number;
}

/**
 * Adds `audit hledger`, `audit csv` and `audit camt053`, which write a bundle in the formats of
 * auditors' own tools.
 */
export function register(audit: Command): void {
  report(audit, 'hledger')
    .option('--running', 'assert balances after each transfer, not only at the end', false)
    .action((folder: string, flags: Flags & { running: boolean }) =>
      write(folder, flags, async (bundle, begin) => {
        const found = await survey(bundle, begin('looking for transfers between units'));
        return { pieces: journal(bundle, found, flags.running), count: found.transfers };
      }),
    );
  report(audit, 'csv').action((folder: string, flags: Flags) =>
    write(folder, flags, async (bundle, begin) => {
      const found = await survey(bundle, begin('looking for transfers between units'));
      return { pieces: csv(bundle, found), count: found.transfers };
    }),
  );
  report(audit, 'camt053')
    .option('--account <id>', 'only this account')
    .option('--ledger <ledger>', 'only the accounts of this ledger, by number or currency')
    .option(
      '--currency <code>',
      'the currency, such as CNY, of a ledger that is not named after one',
    )
    .action((folder: string, flags: CamtFlags) =>
      write(folder, flags, (bundle, begin) => statements(bundle, flags, begin)),
    );
}

function report(audit: Command, name: string): Command {
  return audit
    .command(`${name} <bundle>`)
    .option('-o, --output <file>', 'the file to write (default: stdout)');
}

async function statements(bundle: Bundle, flags: CamtFlags, begin: Begin): Promise<Report> {
  const scope = {
    account: flags.account === undefined ? null : parseId('--account', flags.account),
    ledger:
      flags.ledger === undefined
        ? null
        : parseLedger([...bundle.ledgers.values()], flags.ledger).number,
    ...(flags.currency !== undefined && { currency: flags.currency.toUpperCase() }),
  };
  checkScope(bundle, scope);
  const valueDays = await ValueDays.read(bundle, begin('looking for business days'));
  const postings = await indexPostings(bundle, scope, begin('sorting entries by account'));
  return { pieces: camt053(bundle, scope, postings, valueDays), count: postings.count };
}

async function write(
  folder: string,
  { output }: Flags,
  make: (bundle: Bundle, begin: Begin) => Promise<Report>,
): Promise<void> {
  const progress = new Progress();
  try {
    await interruptible(async (signal) => {
      const begin: Begin = (what, total) => {
        progress.step(what);
        return async (done) => {
          progress.update(`${what}: ${done}${total === undefined ? '' : ` of ${total}`}`);
          // The pause lets Ctrl-C and the live line work.
          await turn();
          signal.throwIfAborted();
        };
      };
      const { pieces, count } = await make(openBundle(folder), begin);
      await writeReport(pieces, output, begin('writing', count));
    });
    progress.done();
  } finally {
    progress.stop();
  }
}
