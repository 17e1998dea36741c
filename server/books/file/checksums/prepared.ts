import type { Database, Statement } from 'better-sqlite3';

const statements = new WeakMap<Database, Map<string, Statement>>();

/** Returns the prepared statement for `sql`, cached per connection. */
export function prepared(database: Database, sql: string): Statement {
  const cache = statements.get(database) ?? new Map<string, Statement>();
  statements.set(database, cache);
  const statement = cache.get(sql) ?? database.prepare(sql);
  cache.set(sql, statement);
  return statement;
}
