import { crc32 } from 'node:zlib';
import type { Database } from 'better-sqlite3';
import { BooksCorruption } from '../file/checksums/corruption-error.ts';
import { type BooksMeta, FORMAT_VERSION, readMeta } from '../file/schema.ts';
import { objectsOf, withEmptyBooks } from '../file/schema-objects.ts';
import { OLD_TABLES } from './old-tables.ts';
import type { TargetSchema } from './steps.ts';

/**
 * The expected CRC-32 of the SQL schema of each earlier file format, by version. These formats
 * differ only by added tables and changed views.
 */
const SCHEMA_CRCS: ReadonlyMap<number, number> = new Map([
  [10, 1_357_071_779],
  [11, 1_949_675_012],
  [12, 2_637_493_818],
  [13, 254_529_477],
  [14, 927_555_224],
  [15, 2_315_359_777],
  [16, 131_332_909],
]);

/**
 * Reads the row of the table `meta` from a file of the current format or any supported earlier one.
 */
export function readAnyMeta(database: Database): BooksMeta {
  return readMeta(database, [...SCHEMA_CRCS.keys(), FORMAT_VERSION]);
}

/**
 * Error for a file whose schema is intact, except for a table, index or view that somebody has
 * added.
 */
export class AddedObject extends BooksCorruption {}

/**
 * Throws unless the file's tables, indexes and views are exactly those of the earlier format
 * `format`.
 */
export function checkOldSchema(database: Database, file: string, format: number): void {
  const allowed = withOldTables(objectsOf);
  const found = [...objectsOf(database)];
  if (crc32(found.filter(([name]) => allowed.has(name)).join('\n')) !== SCHEMA_CRCS.get(format))
    throw new BooksCorruption(file, 'sqlite_schema', `it is not that of format ${format}`);
  const [other] = found.find(([name]) => !allowed.has(name)) ?? [];
  if (other === undefined) return;
  const text = `${other} is not part of the books; if somebody has added it, drop it`;
  throw new AddedObject(file, 'sqlite_schema', text);
}

function withOldTables<T>(use: (model: Database) => T): T {
  return withEmptyBooks((model) => use(model.exec(OLD_TABLES)));
}

/**
 * Creates the tables and indexes that an older file is missing, and replaces its views with the
 * current ones. With the target 'temp' the file must stay unchanged, so it skips the views, and
 * makes temporary copies of the tables in `changed`, which the conversion will write.
 */
export function completeSchema(
  database: Database,
  target: TargetSchema,
  changed: readonly string[],
): void {
  const names = new Set(database.prepare('SELECT name FROM main.sqlite_schema').pluck().all());
  withOldTables((model) => {
    const sql = 'SELECT type, name, tbl_name, sql FROM sqlite_schema WHERE sql NOT NULL';
    const objects = model.prepare(sql).raw().all() as [string, string, string, string][];
    // An index can't be temporary unless its table is.
    const lacking = objects.filter(([, name]) => !names.has(name)).map(([, , table]) => table);
    const copied = new Set(target === 'temp' ? [...changed, ...lacking] : []);
    for (const [type, name, table, create] of objects) {
      if (type === 'view') {
        if (target === 'main') database.exec(`DROP VIEW IF EXISTS ${name}; ${create}`);
      } else if (copied.has(table) || !names.has(name)) {
        database.exec(create.replace('CREATE TABLE ', `CREATE TABLE ${target}.`));
        if (type === 'index') continue;
        if (names.has(name)) database.exec(`INSERT INTO temp.${name} SELECT * FROM main.${name}`);
        else copyFirstRow(model, database, name);
      }
    }
  });
  if (names.has('run_list')) return;
  database.exec('UPDATE run_list SET transfer_count = (SELECT transfer_count FROM meta)');
}

/** Copies a table's initial row, if it has one, from the empty `model` database. */
function copyFirstRow(model: Database, database: Database, table: string): void {
  const row = model.prepare(`SELECT * FROM ${table}`).raw().get() as unknown[] | undefined;
  if (row) database.prepare(`INSERT INTO ${table} VALUES (${row.map(() => '?').join()})`).run(row);
}
