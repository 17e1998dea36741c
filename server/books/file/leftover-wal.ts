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
import { isLocked } from './connection.ts';

const CHUNK_BYTES = 1 << 20;

/**
 * Takes the commits that a dead process left in the WAL into the file, before anybody else uses the
 * file.
 *
 * After a failed sync only the system's cache may have these commits. The system takes them for
 * written, so that no later sync brings them to the disk. A checkpoint writes them anew, but needs
 * a durable WAL: otherwise a power cut may leave a part of them in the file, with nothing to
 * complete it. The WAL is therefore written anew first, into a new file that takes its place, for a
 * power cut may tear what is overwritten.
 *
 * While another program has the books open nobody may take its WAL away. The same bytes are then
 * written over the WAL, which stays. If that program is writing, this throws an error for which
 * `isLocked` is true.
 */
export function takeInWal(file: string): void {
  if (sizeOf(file) === 0) return;
  const path = realpathSync(file);
  const wal = `${path}-wal`;
  if (sizeOf(wal) === 0) return;
  const database = openToTouch(path);
  let isDurable = false;
  try {
    const isAlone = holdAlone(database);
    if (isAlone) replace(wal);
    else copy(wal, wal);
    isDurable = true;
    if (isAlone) checkpoint(database);
  } finally {
    if (isDurable) database.close();
    else leave(database);
  }
}

function sizeOf(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0;
}

/**
 * Gives true if nobody else can open the file until the connection is closed. Otherwise another
 * program has the file open, and can't write in it until then.
 */
function holdAlone(database: Database): boolean {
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

function openToTouch(path: string, readonly = false): Database {
  const database = new Sqlite(path, { readonly, timeout: 0 });
  try {
    touch(database);
    return database;
  } catch (error) {
    database.close();
    throw error;
  }
}

/** SQLite opens the WAL with the first read, not with the file. */
function touch(database: Database): void {
  database.prepare('SELECT count(*) FROM sqlite_schema').get();
}

/**
 * Whoever closes a file last takes its WAL in, unless that connection can only read. A reader that
 * is closed after the writer therefore leaves the WAL where it is.
 */
function leave(database: Database): void {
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
    // The disk is full, or this user's share of it, so the WAL can only be overwritten.
    copy(wal, wal);
    return;
  }
  renameSync(draft, wal);
  syncPath(dirname(wal));
}

/**
 * Copies the bytes themselves. A copy within the file system may share blocks, of which the disk
 * possibly never got the data.
 */
function copy(from: string, to: string): void {
  const source = openSync(from, 'r');
  try {
    const target = openSync(to, from === to ? 'r+' : 'w');
    try {
      const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
      for (let at = 0; ; ) {
        const count = readSync(source, chunk, 0, CHUNK_BYTES, at);
        if (count === 0) break;
        for (let done = 0; done < count; ) {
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

/** The checkpoint that SQLite makes with the last `close` does not report a failed sync. */
function checkpoint(database: Database): void {
  database.exec('ROLLBACK');
  database.pragma('checkpoint_fullfsync = ON');
  try {
    database.pragma('wal_checkpoint(TRUNCATE)');
  } catch (error) {
    // The disk is full, but the WAL durably has all commits, so nothing is lost.
    if ((error as { code?: unknown }).code !== 'SQLITE_FULL') throw error;
  }
}
