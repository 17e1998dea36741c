import { truncateSync } from 'node:fs';
import Sqlite, { type Database } from 'better-sqlite3';

/**
 * Locks the file until the returned connection is closed. Node has no file locks, so this holds an
 * exclusive SQLite transaction on an empty file. The kernel releases the lock when the process
 * dies, and containers that share the folder see it too.
 */
export function lockFile(file: string, waitMs: number): Database {
  try {
    return begin(file, waitMs);
  } catch (error) {
    if (!/^SQLITE_(NOTADB|CORRUPT)/.test(String((error as { code?: unknown }).code))) throw error;
    // SQLite could read the garbage in the file, so nobody holds the lock.
    truncateSync(file);
    return begin(file, waitMs);
  }
}

function begin(file: string, waitMs: number): Database {
  const database = new Sqlite(file, { timeout: waitMs });
  try {
    database.pragma('locking_mode = EXCLUSIVE');
    return database.exec('BEGIN EXCLUSIVE');
  } catch (error) {
    database.close();
    throw error;
  }
}
