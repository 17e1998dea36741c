import { type Day, formatDay } from '../../bank/basics/dates.ts';
import { NS_PER_MS } from '../../proto/time.ts';
import { type BalanceFileFormat, readBalances } from '../../tools/migrate/balances/balances.ts';
import { reconcile } from '../../tools/migrate/compare/compare.ts';
import type { DayEnds } from '../../tools/migrate/compare/days.ts';
import { Worksheet } from '../../tools/migrate/compare/worksheet.ts';
import { parseEncoding } from '../../tools/migrate/csv/encodings.ts';
import { FileError } from '../../tools/migrate/csv/file-error.ts';
import { colouredVerdicts } from '../../tools/terminal/colour.ts';
import { EXIT_FAILED, FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { printing, printLine } from '../../tools/terminal/output.ts';
import { formatId, parseLedger } from '../../tools/terminal/parse.ts';
import { ProgressLine } from '../../tools/terminal/progress.ts';
import { timeText } from '../../tools/terminal/time.ts';
import { withClient } from '../cluster/connect.ts';
import {
  type CompareFlags,
  checkColumns,
  NOW,
  parseAccounts,
  parseCodes,
  parseDayEnds,
  parseDayFlag,
  parseTolerance,
} from './flags.ts';
import { findingJson, findingText, summaryJson, summaryText } from './report.ts';

const PROGRESS_EVERY = 1_024;

interface Scope {
  readonly ends: DayEnds;
  /** The latest day for which a file may have balances. Later days have not ended yet. */
  readonly lastDay: Day;
  readonly isWanted: (account: bigint) => boolean;
  readonly progress: ProgressLine;
}

/**
 * Runs the command `compare`: reads and validates all CSV files first, then compares their balances with the
 * ledger and prints each difference.
 */
export async function runCompare(files: readonly string[], flags: CompareFlags): Promise<void> {
  const ends = parseDayEnds(flags);
  const isWanted = parseAccounts(flags.accounts);
  const codes = parseCodes(flags.code);
  const today = ends.dayAt(BigInt(Date.now()) * NS_PER_MS);
  const day = flags.day === undefined ? flags.dayColumn : parseDayFlag(flags.day, today);
  // `--day now` asks for the open day. And if transfers carry their day, the old system may close it early.
  const allowsOpenDay = flags.day === NOW || flags.dayBy !== 'time';
  const encoding = parseEncoding(flags.encoding);
  checkColumns(flags);
  const isListedOnly = flags.listedOnly === true;
  // Plain progress lines, because a redrawn line would garble the findings on the same terminal.
  const progress = new ProgressLine({ plain: true });
  await withClient(flags, async (client) => {
    const ledger = parseLedger(await client.ledgers(), flags.ledger);
    const tolerance = parseTolerance(flags.tolerance, ledger);
    const form = { ...flags, ledger, day, encoding, isMinorUnits: flags.minorUnits === true };
    const context = { ...flags, files, ledger, ends };
    const sheet = new Worksheet();
    try {
      const lastDay = allowsOpenDay ? Number.POSITIVE_INFINITY : today - 1;
      await fill(sheet, files, form, { ends, isWanted, progress, lastDay });
      progress.step('comparing with the ledger');
      // Preset failure, so that a pipe closed before the summary does not exit as agreement.
      process.exitCode = EXIT_FAILED;
      await printing(async (signal) => {
        const print = (text: string) => printLine(text, signal);
        const summary = await reconcile(client, sheet, {
          ...{ ...flags, ledger: ledger.number, codes, ends, isWanted, isListedOnly, tolerance },
          report: (finding) => print((flags.json ? findingJson : findingText)(finding, context)),
          onProgress: (step, accounts) => {
            if (accounts % PROGRESS_EVERY === 0) progress.update(`${step} ${accounts} accounts`);
          },
        });
        if (flags.json) await print(summaryJson(summary, context));
        else await print(colouredVerdicts(summaryText(summary, context)));
        if (summary.ok) process.exitCode = 0;
      });
    } catch (error) {
      if (!(error instanceof Error && 'code' in error && error.code === 'SQLITE_FULL')) throw error;
      const hint = 'set SQLITE_TMPDIR to a folder with more free space';
      const facts = { code: 'disk_full', hint, cause: error };
      throw new FailedError('the disk on which the balances are sorted is full', facts);
    } finally {
      sheet.close();
    }
  });
}

async function fill(
  sheet: Worksheet,
  files: readonly string[],
  form: BalanceFileFormat,
  { ends, lastDay, isWanted, progress }: Scope,
): Promise<void> {
  const rowsOf = files.map(() => 0);
  let rows = 0;
  progress.step("reading the old core's balances");
  const notes = await readBalances(files, form, (old) => {
    if (old.day > lastDay) {
      const problem = `the day ${formatDay(old.day)} lasts until ${timeText(ends.endOf(old.day))}`;
      const todo = 'compare after that time or with --day now, or check --day-ends and --time-zone';
      throw new FileError(files[old.file]!, old.line, `${problem}: ${todo}`);
    }
    if (isWanted(old.account)) sheet.addBalance(old);
    rowsOf[old.file]! += 1;
    rows += 1;
    if (rows % PROGRESS_EVERY === 0) progress.update(`read ${rows} balances`);
  });
  for (const note of notes) progress.note(note);
  // An empty file may be a failed export, and must not pass as a day without differences.
  const empty = files[rowsOf.indexOf(0)];
  if (empty !== undefined)
    throw new FileError(empty, null, `has no balance in ${form.ledger.currency}`);
  sheet.sort();
  if (sheet.span() === null) throw new MisuseError('--accounts: none of them is in the files');
  const [one, other] = sheet.contradiction() ?? [];
  if (one === undefined || other === undefined) return;
  const what = `account ${formatId(one.account)} has another balance for ${formatDay(one.day)}`;
  const todo = 'keep one row per account and day, or give --currency-column';
  const problem = `${what} in ${files[one.file]}:${one.line}: ${todo}`;
  throw new FileError(files[other.file]!, other.line, problem);
}
