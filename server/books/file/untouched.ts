import { existsSync, realpathSync, statSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import Sqlite, { type Database } from 'better-sqlite3';

const WAL_HEADER_BYTES = 32;

// better-sqlite3 accepts URIs only if this is set before the process opens its first database.
process.env.SQLITE_USE_URI = '1';

/**
 * Opens an SQLite database, including the commits in its WAL, without changing any file. Nobody may
 * be writing it. An ordinary read-only connection would create the WAL and rebuild the WAL index.
 * This also works on a read-only file system.
 */
export function openUntouched(file: string): Database {
  const path = realpathSync(file);
  const open = (query: string): Database =>
    new Sqlite(`${pathToFileURL(path).href}?${query}`, { readonly: true });
  const walBytes = statSync(`${path}-wal`, { throwIfNoEntry: false })?.size ?? 0;
  let database: Database;
  if (walBytes <= WAL_HEADER_BYTES) database = open('immutable=1');
  else if (existsSync(`${path}-shm`)) database = open('readonly_shm=1');
  else {
    // Only an exclusive connection keeps the WAL index in memory. A reader can't take that lock, so
    // use a VFS without locks.
    database = open('vfs=unix-none');
    database.pragma('locking_mode = EXCLUSIVE');
  }
  database.pragma('temp_store = MEMORY');
  return database;
}
