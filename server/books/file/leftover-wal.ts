import {
  closeSync,
  fsyncSync,
  openSync,
  readSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeSync,
} from 'node:fs';
import { dirname } from 'node:path';
import Sqlite, { type Database } from 'better-sqlite3';
import { syncPath } from '../../system/files/sync-path.ts';
import { closedOnError } from './closing.ts';
import { isLocked } from './connection.ts';

const CHUNK_BYTES = 1 << 20;

/**
 * Checkpoints the commits that a dead process left in the WAL. Call it before anything else uses
 * the file.
 *
 * After a failed fsync these commits may exist only in the OS page cache, marked clean, so no later
 * fsync writes them. A checkpoint rewrites them, but needs a durable WAL, or a power cut could
 * leave them half applied. So the WAL is first copied to a new file that replaces it, because a
 * power cut can tear an overwrite.
 *
 * If another program has the file open, its WAL can't be replaced. The WAL is then overwritten with
 * the same bytes, and not checkpointed. If that program is writing, this throws an error for which
 * `isLocked` is true.
 */
export function recoverWal(file: string): void {
  if (sizeOf(file) === 0) return;
  const path = realpathSync(file);
  const wal = `${path}-wal`;
  if (sizeOf(wal) === 0) return;
  const database = openToTouch(path);
  let isDurable = false;
  try {
    const isAlone = lockExclusive(database);
    if (isAlone) replace(wal);
    else copy(wal, wal);
    isDurable = true;
    if (isAlone) checkpoint(database);
  } finally {
    if (isDurable) database.close();
    else closeKeepingWal(database);
  }
}

function sizeOf(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0;
}

/**
 * Tries to lock the file exclusively, and returns true on success. If another program has the file
 * open, it takes only the write lock and returns false.
 */
function lockExclusive(database: Database): boolean {
  database.pragma('locking_mode = EXCLUSIVE');
  try {
    database.exec('BEGIN IMMEDIATE');
    return true;
  } catch (error) {
    if (!isLocked(error)) throw error;
  }
  database.pragma('locking_mode = NORMAL');
  database.exec('BEGIN IMMEDIATE');
  return false;
}

export function openToTouch(path: string, readonly = false): Database {
  const database = new Sqlite(path, { readonly, timeout: 0 });
  closedOnError(database, () => touch(database));
  return database;
}

/** Makes SQLite open the WAL, which it does only at the first read. */
function touch(database: Database): void {
  database.prepare('SELECT count(*) FROM sqlite_schema').get();
}

/**
 * Closes the connection without a checkpoint. SQLite checkpoints when the last connection closes,
 * unless that one is read-only, so a temporary reader is closed last.
 */
function closeKeepingWal(database: Database): void {
  if (database.inTransaction) database.exec('ROLLBACK');
  database.pragma('locking_mode = NORMAL');
  touch(database);
  const reader = openToTouch(database.name, true);
  database.close();
  reader.close();
}

function replace(wal: string): void {
  const draft = `${wal}.tmp`;
  try {
    copy(wal, draft);
  } catch (error) {
    rmSync(draft, { force: true });
    if (!['ENOSPC', 'EDQUOT'].includes((error as { code: string }).code)) throw error;
    // The disk or the user's quota is full, so the WAL can only be overwritten in place.
    copy(wal, wal);
    return;
  }
  renameSync(draft, wal);
  syncPath(dirname(wal));
}

/**
 * Copies a file by reading and writing its bytes, and syncs the target. A file-system copy might
 * share blocks (reflink) whose data never reached the disk.
 */
function copy(from: string, to: string): void {
  const source = openSync(from, 'r');
  try {
    const target = openSync(to, from === to ? 'r+' : 'w');
    try {
      const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
      for (let at = 0; ;) {
        const count = readSync(source, chunk, 0, CHUNK_BYTES, at);
        if (count === 0) break;
        for (let done = 0; done < count;) {
          done += writeSync(target, chunk, done, count - done, at + done);
        }
        at += count;
      }
      fsyncSync(target);
    } finally {
      closeSync(target);
    }
  } finally {
    closeSync(source);
  }
}

/**
 * Runs an explicit checkpoint, because the implicit one at the last `close` does not report a
 * failed sync.
 */
function checkpoint(database: Database): void {
  database.exec('ROLLBACK');
  database.pragma('checkpoint_fullfsync = ON');
  try {
    database.pragma('wal_checkpoint(TRUNCATE)');
  } catch (error) {
    // On a full disk the commits stay in the WAL, which is durable, so nothing is lost.
    if ((error as { code?: unknown }).code !== 'SQLITE_FULL') throw error;
  }
}
