import Sqlite from 'better-sqlite3';
import { RuleVersion } from '../../../../ledger/layout.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { createSchema, FIRST_FORMAT_VERSION, isCompact, upgradeFormat } from '../file/schema.ts';
import { differ, mustEqual } from './difference.ts';

/** Lets SQLite check the structure of the file, and that indexes agree with their tables. */
export function checkStructure(file: CheckedFile): void {
  const { database } = file;
  // These two tables have an index of their own. For the others the quick check is complete.
  for (const pragma of [
    'quick_check(1)',
    'integrity_check(account_row)',
    'integrity_check(pending_row)',
  ]) {
    const found = file.reading('file', () => database.pragma(pragma, { simple: true }));
    mustEqual('file', `PRAGMA ${pragma}`, 'ok', String(found));
  }
}

/** Checks that tables, indexes and views are exactly those of this format. */
export function checkSchema(file: CheckedFile, format: number): void {
  const expected = modelObjects(format);
  const found = file.reading('sqlite_schema', () => objectsOf(file.database));
  for (const [name, sql] of expected) {
    mustEqual('sqlite_schema', name, sql, found.get(name) ?? 'nothing');
  }
  for (const [name, sql] of found) {
    if (!expected.has(name)) differ('sqlite_schema', name, 'nothing', sql);
  }
}

const models = new Map<number, Map<string, string>>();

/** Gives the tables, indexes and views of new books of this format. */
function modelObjects(format: number): Map<string, string> {
  const known = models.get(format);
  if (known !== undefined) return known;
  const database = new Sqlite(':memory:');
  createSchema(database, 1, 'model');
  if (isCompact(format)) upgradeFormat(database, FIRST_FORMAT_VERSION, RuleVersion.compactBooks);
  const model = objectsOf(database);
  models.set(format, model);
  database.close();
  return model;
}

/** Maps the kind and name of each table, index and view to the SQL that makes it. */
function objectsOf(database: Sqlite.Database): Map<string, string> {
  const sql = `SELECT type || ' ' || name || ' of ' || tbl_name, coalesce(sql, 'automatic')
    FROM sqlite_schema WHERE name NOT LIKE 'sqlite_stat%' ORDER BY 1`;
  return new Map(database.prepare(sql).raw().all() as [string, string][]);
}
