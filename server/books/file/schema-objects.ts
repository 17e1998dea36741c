import Sqlite, { type Database } from 'better-sqlite3';
import { closing } from './closing.ts';
import { createSchema } from './schema.ts';

let model: ReadonlyMap<string, string> | undefined;

/**
 * Returns the expected schema: the SQL of each table, index and view in a freshly created file, by
 * kind and name.
 */
export function modelObjects(): ReadonlyMap<string, string> {
  model ??= withEmptyBooks(objectsOf);
  return model;
}

export function withEmptyBooks<T>(use: (database: Database) => T): T {
  return closing(new Sqlite(':memory:'), (database) => {
    createSchema(database, 1, 'model');
    return use(database);
  });
}

/**
 * Returns the SQL that creates each table, index and view of the database, keyed by kind and name.
 */
export function objectsOf(database: Database): Map<string, string> {
  // One flipped bit can turn a text into a blob of the same bytes, which concatenation would hide.
  const text = (column: string) => `iif(typeof(${column}) = 'text', ${column}, quote(${column}))`;
  const sql = `SELECT ${text('type')} || ' ' || ${text('name')} || ' of ' || ${text('tbl_name')},
      iif(sql IS NULL, 'automatic', ${text('sql')})
    FROM sqlite_schema WHERE name NOT LIKE 'sqlite_stat%' ORDER BY 1`;
  return new Map(database.prepare(sql).raw().all() as [string, string][]);
}
