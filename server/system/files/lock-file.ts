import { truncateSync } from 'node:fs';
import Sqlite, { type Database } from 'better-sqlite3';

/**
 * Locks the file until the connection is closed. Node has no file locks, but SQLite does: an
 * exclusive transaction on an otherwise empty file. The kernel ends the lock with the process, so no
 * stale lock stays. Containers that share the folder see it too.
 */
export function lockFile(file: string, waitMs: number): Database {
  try {
    return begin(file, waitMs);
  } catch (error) {
    if (!/^SQLITE_(NOTADB|CORRUPT)/.test(String((error as { code?: unknown }).code))) throw error;
    // SQLite has read the stray bytes, so nobody holds the lock.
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
