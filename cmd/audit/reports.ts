import { setImmediate as nextIteration } from 'node:timers/promises';
import type { Command } from 'commander';
import { parseDay } from '../../bank/index.ts';
import { type Bundle, openBundle } from '../../tools/audit-reports/bundle/bundle.ts';
import { surveyBundle } from '../../tools/audit-reports/bundle/transfers.ts';
import {
  type BankRecords,
  recordsFromBundle,
  recordsFromCluster,
} from '../../tools/audit-reports/formats/bank-records.ts';
import { camt053 } from '../../tools/audit-reports/formats/camt053.ts';
import { checkCamtScope, indexPostings } from '../../tools/audit-reports/formats/camt053-scope.ts';
import { csv } from '../../tools/audit-reports/formats/csv.ts';
import { journal } from '../../tools/audit-reports/formats/journal.ts';
import { writeReport } from '../../tools/audit-reports/formats/write-report.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { parseLedger } from '../../tools/terminal/parse.ts';
import { withProgress } from '../../tools/terminal/progress.ts';
import type { TimeFlags } from '../../tools/terminal/time.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { type AccountArg, parseAccount } from '../ledger/account-arg.ts';

interface Flags {
  readonly output?: string;
}

interface CamtFlags extends Flags, ConnectionFlags, TimeFlags {
  readonly lookUp?: true;
  readonly account?: string;
  readonly ledger?: string;
  readonly currency?: string;
}

/**
 * Starts a step of the progress display. Returns a callback to await periodically with the number
 * of items done; it updates the display, and throws after Ctrl-C.
 */
type StartStep = (what: string, total?: number) => (done: number) => Promise<void>;

interface Rendered {
  /** The report's text, generated lazily. */
  readonly chunks: Iterable<string>;
  /** Approximate number of chunks, for the progress display. */
  readonly count: number;
  readonly warnings?: readonly string[];
}

/**
 * Adds `audit hledger`, `audit csv` and `audit camt053`, which convert an audit bundle to formats
 * that auditors' own tools read.
 */
export function register(audit: Command): void {
  addFormat(audit, 'hledger')
    .option('--running', 'assert balances after each transfer, not only at the end', false)
    .action((folder: string, flags: Flags & { running: boolean }) =>
      write(folder, flags, async (bundle, begin) => {
        const found = await surveyBundle(bundle, begin('looking for transfers between units'));
        return { chunks: journal(bundle, found, flags.running), count: found.transfers };
      }),
    );
  addFormat(audit, 'csv').action((folder: string, flags: Flags) =>
    write(folder, flags, async (bundle, begin) => {
      const found = await surveyBundle(bundle, begin('looking for transfers between units'));
      return { chunks: csv(bundle, found), count: found.transfers };
    }),
  );
  const camt = addFormat(audit, 'camt053')
    .option('--account <id>', 'only this account, by id or name')
    .option('--ledger <ledger>', 'only the accounts of this ledger, by number or currency')
    .option(
      '--currency <code>',
      'the currency, such as CNY, of a ledger that is not named after one',
    )
    .option(
      '--from <date>',
      "the first day; in an institution's ledger, a business day (default: the bundle's beginning)",
    )
    .option('--to <date>', "the last day (default: the bundle's end)")
    .option('--look-up', "ask the running cluster for accounts' names and for business days");
  withConnection(camt).action((folder: string, flags: CamtFlags) =>
    write(folder, flags, (bundle, begin) => statements(bundle, flags, begin)),
  );
}

function addFormat(audit: Command, name: string): Command {
  return audit
    .command(`${name} <bundle>`)
    .option('-o, --output <file>', 'the file to write (default: stdout)');
}

async function statements(bundle: Bundle, flags: CamtFlags, begin: StartStep): Promise<Rendered> {
  const arg = flags.account === undefined ? null : parseAccount('--account', flags.account);
  const request = {
    account: arg?.id ?? null,
    ledger:
      flags.ledger === undefined
        ? null
        : parseLedger([...bundle.ledgers.values()], flags.ledger).number,
    ...(flags.currency !== undefined && { currency: flags.currency.toUpperCase() }),
    ...(flags.from !== undefined && { from: parseDay('--from', flags.from) }),
    ...(flags.to !== undefined && { to: parseDay('--to', flags.to) }),
  };
  if ((request.from ?? 0) > (request.to ?? Infinity))
    throw new MisuseError('--from is after --to; check their dates');
  if ((request.from ?? request.to) !== undefined && !hasRecords(bundle, flags))
    throw new MisuseError(
      "--from and --to need --look-up, because the bundle does not have the ledger's business days",
    );
  const isByName = arg?.id === null;
  const ledgers = isByName
    ? new Set(request.ledger === null ? bundle.ledgers.keys() : [request.ledger])
    : checkCamtScope(bundle, request);
  const pause = begin('looking for names and business days');
  const records = flags.lookUp
    ? await withClient(flags, (client) => recordsFromCluster(client, bundle, ledgers, pause))
    : await recordsFromBundle(bundle, pause);
  const scope = isByName ? { ...request, account: idOf(records, ledgers, arg) } : request;
  if (isByName) checkCamtScope(bundle, scope);
  const postings = await indexPostings(
    bundle,
    scope,
    records.days,
    begin('sorting entries by account'),
  );
  const chunks = camt053(bundle, scope, postings, records);
  return { chunks, count: postings.count, warnings: warningsOf(bundle, flags) };
}

function idOf({ names }: BankRecords, ledgers: ReadonlySet<number>, { name }: AccountArg): bigint {
  const found = [...ledgers].flatMap((ledger) => names.find(ledger, name!) ?? []);
  if (found.length === 1) return found[0]!;
  throw new MisuseError(
    found.length === 0
      ? `--account: the bundle shows no account with the name ${name}; give its id, or add --look-up`
      : `--account: ${name} is a name in several ledgers; choose one with --ledger`,
  );
}

/**
 * Whether a camt.053 statement can use account names (such as IBANs) and the bank's business days.
 * They are available with `--look-up`, or if the audit export (bundle) contains whole ledgers from
 * their beginning.
 */
function hasRecords({ isWhole, fromTime }: Bundle, { lookUp }: CamtFlags): boolean {
  return lookUp === true || (isWhole && fromTime === 0n);
}

function warningsOf(bundle: Bundle, flags: CamtFlags): string[] {
  const { noteFolders, isWhole, fromTime } = bundle;
  const overlap =
    'the statements run from seal to seal, and may include bookings of the days before and after; give --from and --to for whole days';
  const noNotes =
    'the bundle has no notes, and so no references, texts, parties or IBANs; export it with --notes';
  const partial = isWhole
    ? 'the bundle is missing the names and control records from outside its period'
    : 'a bundle of one account has no names, business days or earlier overdraft limit';
  return [
    ...(noteFolders === null ? [noNotes] : []),
    ...(hasRecords(bundle, flags) ? [] : [`${partial}; --look-up adds them`]),
    ...(fromTime > 0n && flags.from === undefined ? [overlap] : []),
  ];
}

/**
 * Returns a notice that lists each ledger's currency and decimal places for the auditor to check.
 * The bundle's proofs cover only minor units, so a wrong scale would misstate every amount.
 */
function scaleNotice({ ledgers }: Bundle): string {
  const all = [...ledgers.values()].map(
    ({ number, currency, currencyCode, scale }) =>
      `ledger ${number} is ${currencyCode ?? currency} with ${scale}`,
  );
  return `no proof binds currencies and decimal places, so check them: ${all.join(', ')}`;
}

async function write(
  folder: string,
  { output }: Flags,
  make: (bundle: Bundle, begin: StartStep) => Promise<Rendered>,
): Promise<void> {
  await withProgress((progress) =>
    interruptible(async (signal) => {
      const begin: StartStep = (what, total) => {
        progress.step(what);
        return async (done) => {
          progress.update(`${what}: ${done}${total === undefined ? '' : ` of ${total}`}`);
          // Yield to the event loop, so that Ctrl-C and the progress display work.
          await nextIteration();
          signal.throwIfAborted();
        };
      };
      const bundle = openBundle(folder);
      const { chunks, count, warnings = [] } = await make(bundle, begin);
      await writeReport(chunks, output, begin('writing', count));
      progress.note(scaleNotice(bundle));
      for (const warning of warnings) progress.note(`warning: ${warning}`);
    }),
  );
}
