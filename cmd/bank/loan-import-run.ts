import { createHash } from 'node:crypto';
import { renamed } from '../../bank/basics/error.ts';
import {
  BankError,
  type Day,
  formatDay,
  formatEvery,
  IMPORT_BATCH,
  type ImportPlan,
  type Institution,
  LoanImport,
  parseDay,
} from '../../bank/index.ts';
import { type BankRequest, ClientError } from '../../client/index.ts';
import {
  LOAN_COLUMNS,
  type LoanColumn,
  type LoanRow,
  readLoans,
} from '../../tools/migrate/balances/loans.ts';
import { parseEncoding } from '../../tools/migrate/csv/encodings.ts';
import { FileError } from '../../tools/migrate/csv/file-error.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { Progress } from '../../tools/terminal/progress.ts';
import { table, toJson } from '../../tools/terminal/show.ts';
import { dayField, done, rateField } from '../cluster/bank-calls.ts';
import { withClient } from '../cluster/connect.ts';
import { counted, institutionOf, moneyText, namesOf } from './institutions.ts';
import type { ImportFlags } from './loan-import.ts';
import { withFlagName } from './schedule-flags.ts';

interface Checked extends LoanRow {
  readonly plan: ImportPlan;
}

/** A last instalment is listed if it is larger than the old core's by more than one part in so many. */
const LAST_WITHIN = 20n;

/** Checks all rows, and only then books any. */
export function runImport(file: string, flags: ImportFlags): Promise<void> {
  const code = parseWhole('--against', flags.against, 65_535, 1);
  const dated = flags.asOf !== undefined && { asOf: parseDay('--as-of', flags.asOf) };
  const form = {
    names: new Map((flags.column ?? []).map(columnIn)),
    product:
      flags.product === undefined
        ? undefined
        : parseWhole('--product', flags.product, 0xffff_ffff, 1),
    encoding: parseEncoding(flags.encoding),
    decimal: flags.decimal,
    dateOrder: flags.dateOrder,
    isMinorUnits: flags.minorUnits === true,
  };
  const progress = new Progress({ plain: true });
  return withClient(flags, async (client) => {
    const institution = await institutionOf(client, flags);
    progress.step('checking the file');
    const { rows, notes } = await readLoans(file, { ...form, ledger: institution.ledger });
    if (rows.length === 0) throw new FileError(file, null, 'has no loans');
    // A file that was saved again has the same key, and one with further rows has another.
    const digest = createHash('sha256');
    for (const { loan } of rows) digest.update(toJson(loan));
    const key = digest.digest('hex');
    const importing = await LoanImport.against(institution, code, key).catch(withFlagName);
    const checked: Checked[] = [];
    for (const batch of batchesOf(rows)) {
      const plans = await importing.check(batch.map(({ loan }) => ({ ...loan, ...dated })));
      for (const [i, plan] of plans.entries()) {
        if (plan instanceof BankError)
          throw new FileError(file, batch[i]!.line, withColumn(plan, form.names));
        checked.push({ ...batch[i]!, plan });
      }
      progress.update(`${checked.length} of ${rows.length} loans are checked`);
    }
    for (const note of notes) console.error(note);
    const summary = summaryOf(checked);
    if (!flags.json) console.log(summaryText(institution, summary, flags.dryRun === true));
    const asOf = parseDay('as of', summary.asOf);
    let created = 0;
    if (!flags.dryRun) progress.step('importing');
    for (const [i, batch] of (flags.dryRun ? [] : batchesOf(checked)).entries()) {
      const ledger = institution.ledger.number;
      const loans = batch.map((row) => requestOf(row, ledger, code, asOf));
      const { results } = await done(client.bank.importLoans({ ledger, loans, key })).catch(
        brokeOff,
      );
      created += results.filter(({ status }) => status === 'created').length;
      progress.update(`${i * IMPORT_BATCH + batch.length} of ${rows.length} loans are imported`);
    }
    const outcome = flags.dryRun ? { isDryRun: true } : { created, existed: rows.length - created };
    if (flags.json)
      console.log(toJson({ ...namesOf(institution), ...summary, ...outcome, ok: true }));
    else if (flags.dryRun) console.log('a dry run: nothing is booked');
    else console.log(`${counted(created, 'loan')} imported, and ${rows.length - created} before`);
  });
}

function columnIn(text: string): [LoanColumn, string] {
  const [, ours, theirs] = /^([^=]*)=(.+)$/s.exec(text) ?? [];
  const column = LOAN_COLUMNS.find((one) => one === ours?.replaceAll('-', '_'));
  if (column !== undefined) return [column, theirs!];
  throw new MisuseError(
    `--column: write it as principal=Balance, with one of ${LOAN_COLUMNS.join(', ')}`,
  );
}

function batchesOf<Row>(rows: readonly Row[]): Row[][] {
  return Array.from({ length: Math.ceil(rows.length / IMPORT_BATCH) }, (_, i) =>
    rows.slice(i * IMPORT_BATCH, (i + 1) * IMPORT_BATCH),
  );
}

function requestOf(
  { loan }: Checked,
  ledger: number,
  against: number,
  asOf: Day,
): BankRequest<'importLoan'> {
  const { product, principal, count, instalment, balloon, arrears, arrearsInterest, fees } = loan;
  return {
    ...{ ledger, against, borrower: loan.party, loan: loan.number, product },
    ...{ principal, count, instalment, balloon, arrears, arrearsInterest, fees },
    rate: rateField(loan.fixedRate),
    margin: rateField(loan.margin),
    every: formatEvery(loan),
    equalPrincipal: loan.method === 'equal-principal',
    dueDay: loan.dayOfMonth,
    asOfDay: formatDay(asOf),
    nextDueDay: formatDay(loan.nextDue),
    interestFromDay: dayField(loan.interestFrom),
    arrearsSinceDay: dayField(loan.arrearsSince),
  };
}

function withColumn(error: BankError, names: ReadonlyMap<string, string>): string {
  return renamed(error, (field) => {
    if (field === 'as-of') return '--as-of';
    const column = field.replace('first-due', 'next_due').replaceAll('-', '_');
    return `column ${names.get(column) ?? column}`;
  }).message;
}

function brokeOff(error: unknown): never {
  if (!(error instanceof ClientError)) throw error;
  throw new FailedError(error.message, {
    hint: 'repeat this command; it goes on where it broke off',
    cause: error,
  });
}

function summaryOf(checked: readonly Checked[]) {
  const sum = (amountOf: (one: Checked) => bigint | undefined) =>
    checked.reduce((all, one) => all + (amountOf(one) ?? 0n), 0n);
  const differs = ({ loan: { instalment, balloon = 0n }, plan: { next, last } }: Checked) =>
    instalment
      ? next !== instalment || (last - balloon - instalment) * LAST_WITHIN > instalment
      : false;
  return {
    loans: checked.length,
    asOf: formatDay((checked.find(({ plan }) => !plan.isKnown) ?? checked[0]!).plan.asOf),
    principal: sum(({ loan }) => loan.principal),
    arrears: sum(({ loan }) => loan.arrears),
    arrearsInterest: sum(({ loan }) => loan.arrearsInterest),
    fees: sum(({ loan }) => loan.fees),
    accruedInterest: sum(({ plan }) => plan.running),
    nextInstalments: sum(({ plan }) => plan.next),
    differing: checked.filter(differs).map(({ line, loan, plan: { count, next, last } }) => ({
      ...{ line, borrower: loan.party, loan: loan.number },
      ...{ instalment: loan.instalment!, next, last, count },
    })),
  };
}

function summaryText(
  institution: Institution,
  summary: ReturnType<typeof summaryOf>,
  isDryRun: boolean,
): string {
  const money = (minor: bigint) => moneyText(institution, minor);
  const { differing } = summary;
  const totals = [
    ['loans', `${summary.loans}`],
    ['as of', summary.asOf],
    ['principal', money(summary.principal)],
    ['arrears', money(summary.arrears)],
    ['  of which interest', money(summary.arrearsInterest)],
    ['fees', money(summary.fees)],
    ['interest accrued', money(summary.accruedInterest)],
    ['next instalments', money(summary.nextInstalments)],
  ];
  const rows = differing.map(({ line, borrower, loan, instalment, next, last, count }) => [
    ...[line, borrower, loan, count].map(String),
    ...[instalment, next, last].map(money),
  ]);
  const head = ['line', 'borrower', 'loan', 'instalments', 'old core', 'next', 'last'];
  const verdict = `${counted(differing.length, 'loan')} would have another next instalment than in the old core, or a much larger last one`;
  const list = isDryRun
    ? `:\n${table([head, ...rows], [0, 2, 3, 4, 5, 6])}`
    : '; --dry-run lists them';
  return [table(totals, [1]), ...(differing.length === 0 ? [] : [`${verdict}${list}`])].join('\n');
}
