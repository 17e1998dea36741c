import Sqlite from 'better-sqlite3';
import type { CheckedFile } from '../file/checked-file.ts';
import { createSchema, FIRST_FORMAT_VERSION, UPGRADES, upgradeFormat } from '../file/schema.ts';
import { differ, mustEqual } from './difference.ts';

const INDEXED_TABLES = `SELECT DISTINCT tbl_name FROM sqlite_schema WHERE type = 'index'`;

/** Lets SQLite check the structure of the file, and that indexes agree with their tables. */
export function checkStructure(file: CheckedFile): void {
  const { database } = file;
  const mustPass = (pragma: string) => {
    const found = file.reading('file', () => database.pragma(pragma, { simple: true }));
    mustEqual('file', `PRAGMA ${pragma}`, 'ok', String(found));
  };
  mustPass('quick_check(1)');
  // The quick check is complete only for tables without an index. A query that finds a column in
  // an index never looks at the table's own copy of it.
  const tables = file.reading('file', () => database.prepare(INDEXED_TABLES).pluck().all());
  for (const table of tables as string[]) mustPass(`integrity_check(${table})`);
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
  const upgrade = UPGRADES.find((known) => known.format === format);
  if (upgrade !== undefined) upgradeFormat(database, FIRST_FORMAT_VERSION, upgrade.ruleVersion);
  const model = objectsOf(database);
  models.set(format, model);
  database.close();
  return model;
}

/** Maps the kind and name of each table, index and view to the SQL that makes it. */
function objectsOf(database: Sqlite.Database): Map<string, string> {
  // One flipped bit turns a text into a blob of the same bytes, which joining would hide.
  const text = (column: string) => `iif(typeof(${column}) = 'text', ${column}, quote(${column}))`;
  const sql = `SELECT ${text('type')} || ' ' || ${text('name')} || ' of ' || ${text('tbl_name')},
      iif(sql IS NULL, 'automatic', ${text('sql')})
    FROM sqlite_schema WHERE name NOT LIKE 'sqlite_stat%' ORDER BY 1`;
  return new Map(database.prepare(sql).raw().all() as [string, string][]);
}
