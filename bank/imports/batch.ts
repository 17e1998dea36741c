// The steps that the imports of accounts, credit lines and deposits share: check all, then book.
import { hash } from 'node:crypto';
import type { Day } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { inParallel } from '../basics/in-parallel.ts';
import { dayOfImport, recordImportDay } from '../instalments/import-day.ts';
import { staleDay } from '../institution/calendar.ts';
import type { BankState, Institution } from '../institution/institution.ts';
import { assertAgainst } from '../institution/migration.ts';
import { createCoded } from '../institution/own-accounts.ts';
import { needVersion } from '../institution/version.ts';

export interface ImportOptions {
  /**
   * Code of the contra account against which balances and accrued interest are booked. It must be
   * in the chart of accounts.
   */
  readonly against: number;
  /**
   * A unique identifier of the import file, such as its hash. A rerun with the same key keeps the
   * first run's as-of day.
   */
  readonly key?: string | undefined;
  /** Whether to only validate the rows, and book nothing. */
  readonly isDryRun?: boolean | undefined;
}

export interface AsOf {
  /**
   * The day at whose start the amounts apply. Defaults to the as-of day of an earlier import with
   * the same `key`, or else to the open business day.
   */
  readonly asOf?: Day | undefined;
}

export interface ImportScope {
  readonly institution: Institution;
  readonly present: BankState;
  /** Id of the contra account. */
  readonly migration: bigint;
}

/** How one kind of contract is imported. `check` and `book` throw `BankError` to refuse a row. */
interface ImportSteps<Request, Result> {
  /** Validates a row without booking. */
  check(request: Request, scope: ImportScope): Promise<Result>;
  /** Returns the version of the bank's stored format that a row needs. */
  version(request: Request, checked: Result): 3 | 4;
  book(request: Request, checked: Result, scope: ImportScope): Promise<Result>;
}

const ROWS_AT_ONCE = 128;

/** Imports a batch of rows, and returns a result or an error for each. Idempotent. */
export async function importBatch<Request extends AsOf, Result>(
  institution: Institution,
  rows: readonly Request[],
  { against, key, isDryRun = false }: ImportOptions,
  steps: ImportSteps<Request, Result>,
): Promise<(Result | BankError)[]> {
  await assertAgainst(institution, against);
  const present = await institution.present();
  const scope = { institution, present, migration: institution.coded('migration', against) };
  const begunOn = key === undefined ? undefined : await dayOfImport(institution, key);
  const asOf = key === undefined ? undefined : (begunOn ?? present.today);
  const requests = rows.map((row) => ({ ...row, asOf: row.asOf ?? asOf }));
  const results: (Result | BankError)[] = [];
  const forEach = (work: (request: Request, checked: Result) => Promise<Result>) =>
    inParallel([...requests.entries()], ROWS_AT_ONCE, async ([i, request]) => {
      const checked = results[i]!;
      if (checked instanceof BankError) return;
      results[i] = await work(request, checked).catch((error: unknown) => {
        if (error instanceof BankError) return error;
        throw error;
      });
    });
  await forEach((request) => steps.check(request, scope));
  const valid = [...requests.entries()].filter(([i]) => !(results[i] instanceof BankError));
  if (isDryRun || valid.length === 0) return results;
  const stale = staleDay(institution, present.today, 'an import', 0);
  if (stale !== null) throw stale;
  const needsV4 = valid.some(([i, request]) => steps.version(request, results[i] as Result) === 4);
  await needVersion(institution, needsV4 ? 4 : 3);
  await createCoded(institution, [['migration', against]]);
  if (key !== undefined && begunOn === undefined)
    await recordImportDay(institution, key, valid[0]![1].asOf!);
  await forEach((request, checked) => steps.book(request, checked, scope));
  return results;
}

/**
 * Returns a 32-bit hash of a row's values, of which zeros and missing ones are alike. It is stored, to
 * detect a repeated import with other values, so it must never change.
 */
export function fingerprintOf(row: object): number {
  const given = Object.entries(row).filter(([name, value]) => name !== 'asOf' && Boolean(value));
  const text = given.map(([name, value]) => `${name}=${String(value)}`).sort();
  return hash('sha256', text.join(), 'buffer').readUInt32BE();
}
