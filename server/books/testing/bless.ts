import type { Database } from 'better-sqlite3';
import { tablesOf } from '../file/checksums/tables.ts';

/**
 * Makes the checksum trees anew from the rows as they are, as a conversion does. Damage is then left
 * to the checks within the rows, and to `verify-books`.
 */
export function bless(database: Database): Database {
  database.transaction(() => [...tablesOf(database).build()])();
  return database;
}
