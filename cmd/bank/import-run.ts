import { createHash } from 'node:crypto';
import { batchesOf } from '../../bank/basics/batches.ts';
import { renamed } from '../../bank/basics/error.ts';
import { hasBlock } from '../../bank/imports/details.ts';
import {
  type AccountDetails,
  BankError,
  formatDay,
  IMPORT_BATCH,
  type Institution,
  parseDay,
} from '../../bank/index.ts';
import type { Grant } from '../../client/index.ts';
import { type Contract, readContracts } from '../../tools/migrate/balances/contracts.ts';
import { parseEncoding } from '../../tools/migrate/csv/encodings.ts';
import { FileError } from '../../tools/migrate/csv/file-error.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { parseWhole, U32_MAX } from '../../tools/terminal/parse.ts';
import { ProgressLine } from '../../tools/terminal/progress.ts';
import { table, toJson } from '../../tools/terminal/show.ts';
import { unwrap, withRetryHint } from '../cluster/bank-calls.ts';
import type { CsvFlags } from '../options/csv.ts';
import type { CheckedRow, Importer, RowPlan } from './importer.ts';
import {
  forInstitution,
  type InstitutionFlags,
  idFields,
  moneyText,
  plural,
} from './institutions.ts';
import { withFlagName } from './schedule-flags.ts';

export interface ImportFlags extends InstitutionFlags, CsvFlags {
  readonly against: string;
  readonly product?: string;
  readonly asOf?: string;
  readonly column?: readonly string[];
  readonly ignoreColumn?: readonly string[];
  readonly customerPrefix?: string;
  readonly savingsRate?: 'product' | 'fixed';
  readonly creditLines?: true;
  readonly minorUnits?: true;
  readonly dryRun?: true;
}

/**
 * Imports accounts, loans or deposits from a CSV file. Validates every row before it books any, then sends
 * them to the Bank service in batches. It is idempotent, so it can be rerun after a failure.
 */
export function runImport<Item extends Contract, Planned extends RowPlan>(
  importer: Importer<Item, Planned>,
  file: string,
  flags: ImportFlags,
): Promise<void> {
  const { noun, columns } = importer.layout;
  const against = parseWhole('--against', flags.against, 65_535, 1);
  const dated = flags.asOf !== undefined && { asOf: parseDay('--as-of', flags.asOf) };
  const form = {
    names: new Map((flags.column ?? []).map((text) => columnIn(text, Object.keys(columns)))),
    ignored: flags.ignoreColumn ?? [],
    product:
      flags.product === undefined ? undefined : parseWhole('--product', flags.product, U32_MAX, 1),
    encoding: parseEncoding(flags.encoding),
    customerPrefix: flags.customerPrefix,
    savingsRate: flags.savingsRate,
    decimal: flags.decimal,
    dateOrder: flags.dateOrder,
    isMinorUnits: flags.minorUnits === true,
  };
  const progress = new ProgressLine({ plain: true });
  return forInstitution(flags, async (institution) => {
    const { client, ledger } = institution;
    progress.step('checking the file');
    const { rows, names, notes } = await readContracts(file, importer.layout, { ...form, ledger });
    if (rows.length === 0) throw new FileError(file, null, `has no ${noun}s`);
    // Hash the parsed rows, not the bytes: saving the file again keeps the key, but adding rows
    // changes it.
    const digest = createHash('sha256');
    for (const { item } of rows) digest.update(toJson(item));
    const run = { against, key: digest.digest('hex') };
    const check = await importer.checker(institution, run).catch(withFlagName);
    if (rows.some(({ item }) => hasBlock(item as AccountDetails)))
      await assertMayBlock(institution);
    const checked: CheckedRow<Item, Planned>[] = [];
    const batches = batchesOf(rows, IMPORT_BATCH);
    for (const batch of batches) {
      const plans = await check(batch.map(({ item }) => ({ ...item, ...dated }))).catch(
        withFlagName,
      );
      for (const [i, plan] of plans.entries()) {
        if (plan instanceof BankError)
          throw new FileError(file, batch[i]!.line, withColumn(plan, names));
        checked.push({ ...batch[i]!, plan });
      }
      progress.update(`${checked.length} of ${rows.length} ${noun}s are checked`);
    }
    for (const note of notes) console.error(note);
    const asOf = formatDay((checked.find(({ plan }) => !plan.isKnown) ?? checked[0]!).plan.asOf);
    const money = (minor: bigint) => moneyText(institution, minor);
    const { totals, facts, remarks } = importer.report(checked, money, flags.dryRun === true);
    const lines = totals.map(([, label, sum]) => [label, money(sum)]);
    const text = table([[`${noun}s`, `${rows.length}`], ['as of', asOf], ...lines], [1]);
    if (!flags.json) console.log([text, ...remarks].join('\n'));
    let created = 0;
    if (!flags.dryRun) progress.step('importing');
    const failed = withRetryHint({ hint: 'repeat this command; it continues where it stopped' });
    const shared = { ...run, ledger: ledger.number, asOfDay: asOf };
    for (const [i, batch] of (flags.dryRun ? [] : batches).entries()) {
      const items = batch.map(({ item }) => item);
      const { results } = await unwrap(importer.send(client, items, shared)).catch(failed);
      created += results.filter(({ status }) => status === 'created').length;
      progress.update(`${i * IMPORT_BATCH + batch.length} of ${rows.length} ${noun}s are imported`);
    }
    const sums = Object.fromEntries(totals.map(([key, , sum]) => [key, sum]));
    const summary = { [`${noun}s`]: rows.length, asOf, ...sums, ...facts };
    const outcome = flags.dryRun ? { isDryRun: true } : { created, existed: rows.length - created };
    if (flags.json)
      console.log(toJson({ ...idFields(institution), ...summary, ...outcome, ok: true }));
    else if (flags.dryRun) console.log('a dry run: nothing is booked');
    else console.log(`${plural(created, noun)} imported, and ${rows.length - created} before`);
  });
}

/** Throws unless the caller may set blocks, so that an import doesn't fail at its first blocked row. */
async function assertMayBlock({ client, ledger }: Institution): Promise<void> {
  const { name, inForce, grants } = await client.whoami();
  const covers = (grant: Grant) =>
    grant.role === 'compliance' && [0, ledger.number].includes(grant.ledger);
  if (inForce && !grants.some(covers))
    throw new FailedError(
      `permission_denied: the file has blocks, and ${name} may not set them; ask an administrator for the role compliance`,
    );
}

function columnIn(text: string, columns: readonly string[]): [string, string] {
  const [, ours, theirs] = /^([^=]*)=(.+)$/s.exec(text) ?? [];
  const column = columns.find((one) => one === ours?.replaceAll('-', '_'));
  if (column !== undefined) return [column, theirs!];
  throw new MisuseError(
    `--column: write it as ${columns[1]}=Balance, with one of ${columns.join(', ')}`,
  );
}

function withColumn(error: BankError, names: ReadonlyMap<string, string>): string {
  return renamed(error, (field) => {
    if (field === 'as-of') return '--as-of';
    if (field === 'name')
      return `column ${names.get('iban') ?? names.get('deposit_iban') ?? names.get('deposit')}`;
    const column = field.replace('first-due', 'next_due').replaceAll('-', '_');
    return `column ${names.get(column) ?? column}`;
  }).message;
}
