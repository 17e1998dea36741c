import { accessSync, constants, existsSync, mkdirSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import Sqlite, { type Database } from 'better-sqlite3';
import { EvenkeelError } from '../../core/error.ts';
import { lockFile } from '../../system/files/lock-file.ts';
import { syncPath } from '../../system/files/sync-path.ts';
import { isCorruption } from './corruption.ts';
import { assertIdentity, createSchema, hasSchema, readMeta } from './schema.ts';

/** File systems and disks write a page of this size whole, and one random id dirties one page. */
export const PAGE_BYTES = 8_192;

/**
 * The cache holds the interior pages and the hot ends of one unit's tables. The writers of many
 * units share the total.
 */
const WRITER_CACHE_KIB = 32 * 1_024;
const WRITER_CACHES_KIB_MAX = 512 * 1_024;
const READER_CACHE_KIB = 8 * 1_024;
/** A WAL that grew under a long read is cut back to this size. */
const WAL_BYTES_KEPT = 16 * 1_024 * 1_024;

const REASON_CHARS_MAX = 200;

export function booksFile(folder: string, unit: number): string {
  return join(folder, `unit-${unit}.sqlite`);
}

/**
 * Makes the file if there is none, and refuses one that is not the books of this unit in this
 * cluster. The storage thread must get the file only afterwards. Gives true if the books are new.
 */
export function prepareFile(file: string, unit: number, clusterId: string): boolean {
  const database = openToWrite(file);
  let isNew: boolean;
  try {
    isNew = !hasSchema(database);
    if (isNew) createSchema(database, unit, clusterId);
    assertIdentity(readMeta(database), file, unit, clusterId);
  } finally {
    database.close();
  }
  syncPath(dirname(file));
  return isNew;
}

/** SQLite opens a file read-only if it lacks the right to write, and that would pass for damage. */
export function assertWritable(file: string): void {
  for (const end of existsSync(file) ? ['', '-wal', '-shm'] : []) {
    const path = realpathSync(file) + end;
    if (existsSync(path)) accessSync(path, constants.R_OK | constants.W_OK);
  }
}

/** Gives an error of SQLite or of the system a code, and the name of the file. */
export function openingError(file: string, error: unknown): unknown {
  const { message } = error as Error;
  if (message.startsWith(file)) return error;
  // SQLite may quote a whole damaged statement in its message.
  const text = `${file} can't be opened: ${message.slice(0, REASON_CHARS_MAX)}`;
  return new EvenkeelError(isCorruption(error as Error) ? 'books_rotten' : 'disk_failed', text, {
    cause: error,
  });
}

/**
 * With synchronous=NORMAL SQLite syncs a WAL at checkpoints alone. A power cut may take back whole
 * commits, never parts of one, and the server's log replays them. Automatic checkpoints swallow a
 * failed sync, so `WalUpkeep` makes them. There is no mmap, for an I/O error would then be a signal
 * instead of an exception that names the file.
 */
export function openToWrite(file: string): Database {
  return open(file, false, (database) => {
    database.pragma(`page_size = ${PAGE_BYTES}`);
    const journal = database.pragma('journal_mode = WAL', { simple: true });
    if (journal !== 'wal')
      throw new Error(`${file}: no WAL on this file system, got ${String(journal)}`);
    database.pragma('synchronous = NORMAL');
    // On macOS a plain fsync leaves the data in the drive's cache. Elsewhere this has no effect.
    database.pragma('fullfsync = ON');
    database.pragma('checkpoint_fullfsync = ON');
    database.pragma('wal_autocheckpoint = 0');
    database.pragma(`journal_size_limit = ${WAL_BYTES_KEPT}`);
    database.pragma(`cache_size = -${WRITER_CACHE_KIB}`);
  });
}

/** Divides the memory for caches between this many open writers. */
export function limitWriterCache(database: Database, writers: number): void {
  const share = Math.floor(WRITER_CACHES_KIB_MAX / writers);
  database.pragma(`cache_size = -${Math.min(WRITER_CACHE_KIB, share)}`);
}

/**
 * Opens a generation that is not in force yet. A rollback journal keeps only pages that change, and
 * new rows change few of them; a WAL would write every page twice.
 */
export function openToBuild(file: string): Database {
  return open(file, false, (database) => {
    database.pragma('locking_mode = EXCLUSIVE');
    database.pragma(`page_size = ${PAGE_BYTES}`);
    database.pragma('journal_mode = DELETE');
    database.pragma('synchronous = FULL');
    database.pragma('fullfsync = ON');
    database.pragma(`cache_size = -${WRITER_CACHE_KIB}`);
  });
}

export function openToRead(file: string): Database {
  return open(file, true, (database) => database.pragma(`cache_size = -${READER_CACHE_KIB}`));
}

/** A server outlives a corrupt file, so no connection to it may be left open. */
function open(file: string, readonly: boolean, setUp: (database: Database) => unknown): Database {
  const database = new Sqlite(file, { readonly });
  try {
    database.pragma('temp_store = MEMORY');
    setUp(database);
    return database;
  } catch (error) {
    database.close();
    throw error;
  }
}

/**
 * A statement over the table `numbers` takes at most this many rows, which fit into the processor's
 * cache.
 */
export const NUMBERS = 1_024;
const FEW = 32;

/**
 * Adds a temporary table of the numbers 0 to NUMBERS - 1 to the connection. The file stays as it
 * is.
 */
export function addNumbers(database: Database): void {
  database.exec('CREATE TEMP TABLE numbers (i INTEGER PRIMARY KEY)');
  // Joining two short lists takes half the time of a recursion over all numbers, and each
  // connection to each unit's books needs the table.
  const sql = `WITH RECURSIVE n(i) AS (VALUES (0) UNION ALL SELECT i + 1 FROM n WHERE i < :last)
    INSERT INTO temp.numbers SELECT high.i * :few + low.i FROM n high CROSS JOIN n low
    WHERE high.i < :highs AND low.i < :few`;
  const highs = NUMBERS / FEW;
  database.prepare(sql).run({ last: Math.max(highs, FEW) - 1, highs, few: FEW });
}

/**
 * Locks the books for their one writer until the connection is closed. The operating system holds
 * the lock on a file beside the books, so that the lock ends with the process and readers need
 * none.
 */
export function lockToWrite(file: string): Database {
  mkdirSync(dirname(file), { recursive: true });
  try {
    return lockFile(`${file}.lock`, 0);
  } catch (error) {
    if (!isLocked(error)) throw error;
    throw new Error(`${file} has another writer`, { cause: error });
  }
}

/**
 * Tells whether another program holds a lock on the file. Locks end, so the caller can wait and try
 * again.
 */
export function isLocked(error: unknown): boolean {
  const code = String((error as { code?: unknown } | null)?.code);
  return code.startsWith('SQLITE_BUSY') || code.startsWith('SQLITE_LOCKED');
}
