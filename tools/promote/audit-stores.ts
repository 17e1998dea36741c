// The successor's audit logs begin with the former ones, under new names and keys. So the stores
// stay as they are, and the server goes on from their newest seals as after any restart.
import { existsSync } from 'node:fs';
import Sqlite, { type Database } from 'better-sqlite3';
import { formatVerifierKey } from '../../ledger/audit/key.ts';
import {
  EPOCHS_LOG,
  isOfOtherSecret,
  removeStore,
  storeFile,
} from '../../server/audit/log/store.ts';
import { TileStore } from '../../server/audit/log/tile-store.ts';
import { type AuditKeys, originOf } from '../../server/audit/signing/keys.ts';
import { takeInWal } from '../../server/books/file/leftover-wal.ts';
import { openUntouched } from '../../server/books/file/untouched.ts';
import { EvenkeelError } from '../../server/core/error.ts';

export function firstKeyOf(keys: AuditKeys, clusterId: string, log: number): string {
  return formatVerifierKey(keys.logKey(originOf(clusterId, log), 0));
}

/** Throws `other_secret` if the stores were made with other keys, and so with other salts. */
export function assertSecret(
  dataDir: string,
  keys: AuditKeys,
  clusterId: string,
  units: number,
): void {
  for (let log = EPOCHS_LOG; log <= units; log += 1) {
    const file = storeFile(dataDir, log);
    const key = unlessDamaged(file, openUntouched, keyIn);
    if (!isOfOtherSecret(key, firstKeyOf(keys, clusterId, log))) continue;
    const text = `other_secret: ${file} was made with another secret; put the former first line of audit.secretFile back`;
    throw new EvenkeelError('other_secret', text);
  }
}

/** Gives the newest stored checkpoint of the log of epochs that goes no further than `epoch`. */
export function checkpointUpTo(dataDir: string, epoch: number): string | null {
  const sql = 'SELECT note FROM checkpoint WHERE size <= ? ORDER BY size DESC LIMIT 1';
  const read = (database: Database) => database.prepare(sql).pluck().get(epoch) as string;
  return unlessDamaged(storeFile(dataDir, EPOCHS_LOG), openUntouched, read) ?? null;
}

export interface Handover {
  readonly formerClusterId: string;
  /** The successor's first key of this log. */
  readonly firstKey: string;
  /** At the cut the books have so many events, or for the log of epochs so many whole epochs. */
  readonly kept: number;
}

/**
 * Gives a store to the successor, durably. The former checkpoints stay in a table of their own.
 * This may be repeated. A store that is corrupt or goes beyond the cut is removed, and the server
 * rebuilds it from the books.
 */
export function handOverStore(dataDir: string, log: number, handover: Handover): void {
  const file = storeFile(dataDir, log);
  const open = (): Database => {
    takeInWal(file);
    return new Sqlite(file);
  };
  const isKept = unlessDamaged(file, open, (database) => {
    database.pragma('synchronous = FULL');
    database.pragma('fullfsync = ON');
    return database.transaction(() => rekey(database, log, handover)).immediate();
  });
  if (isKept !== true) removeStore(file);
}

function rekey(database: Database, log: number, handover: Handover): boolean {
  const { formerClusterId, firstKey, kept } = handover;
  if (keyIn(database) === firstKey) return true;
  const value = (sql: string): unknown => database.prepare(sql).pluck().get();
  const newestSeal = (column: string) => `SELECT ${column} FROM seal ORDER BY epoch DESC LIMIT 1`;
  // A power cut may have taken commits from the books that the store had followed.
  const reached =
    log === EPOCHS_LOG ? new TileStore(database).leaves() : Number(value(newestSeal('event')) ?? 0);
  if (reached > kept) return false;
  const table = String(value("SELECT sql FROM sqlite_schema WHERE name = 'checkpoint'"));
  database.exec(`DELETE FROM mark WHERE leaf > ifnull((${newestSeal('leaf')}), 0);
    ALTER TABLE checkpoint RENAME TO checkpoint_${formerClusterId};
    ${table}`);
  database.prepare('UPDATE log SET key = ?').run(firstKey);
  return true;
}

function keyIn(database: Database): unknown {
  return database.prepare('SELECT key FROM log').pluck().get();
}

/** Gives null if the store is missing, corrupt, or lacks its tables. */
function unlessDamaged<T>(
  file: string,
  open: (file: string) => Database,
  use: (database: Database) => T,
): T | null {
  if (!existsSync(file)) return null;
  let database: Database | undefined;
  try {
    database = open(file);
    return use(database);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (/^SQLITE_(CORRUPT|NOTADB)/.test(`${code}`) || /^no such table/.test(message)) return null;
    throw error;
  } finally {
    database?.close();
  }
}
