// Hands a surviving server's audit-log databases over to the new cluster in a forced failover
// (promotion). The new audit logs begin with the old ones, under new names and keys. So the
// databases keep their content, and the server continues from their newest balance snapshots as
// after any restart.
import { existsSync } from 'node:fs';
import Sqlite, { type Database } from 'better-sqlite3';
import {
  EPOCHS_LOG,
  isOfOtherSecret,
  removeStore,
  storeFile,
} from '../../server/audit/log/store.ts';
import { TileStore } from '../../server/audit/log/tile-store.ts';
import { type AuditKeys, originOf } from '../../server/audit/signing/keys.ts';
import { recoverWal } from '../../server/books/file/leftover-wal.ts';
import { openUntouched } from '../../server/books/file/untouched.ts';
import { EvenkeelError } from '../../server/core/error.ts';

export function firstKeyOf(keys: AuditKeys, clusterId: string, log: number): string {
  return keys.verifierKey(originOf(clusterId, log), 0);
}

/**
 * Throws `other_secret` if the server's audit-log databases were made with another secret than
 * `keys`, from which their signing keys and salts are derived.
 */
export function assertSecret(
  dataDir: string,
  keys: AuditKeys,
  clusterId: string,
  units: number,
): void {
  for (let log = EPOCHS_LOG; log <= units; log += 1) {
    const file = storeFile(dataDir, log);
    const key = unlessCorrupt(file, openUntouched, keyIn);
    if (!isOfOtherSecret(key, firstKeyOf(keys, clusterId, log))) continue;
    const text = `other_secret: ${file} was made with another secret; replace the file that audit.secretFile names with a copy from the cluster that made it`;
    throw new EvenkeelError('other_secret', text);
  }
}

/**
 * Returns the newest stored checkpoint, up to snapshot number `epoch`, of the cluster-wide audit
 * log, which has one entry for each snapshot of all units. Null if there is none, or its database
 * is unreadable.
 */
export function checkpointUpTo(dataDir: string, epoch: number): string | null {
  const sql = 'SELECT note FROM checkpoint WHERE size <= ? ORDER BY size DESC LIMIT 1';
  const read = (database: Database) => database.prepare(sql).pluck().get(epoch) as string;
  return unlessCorrupt(storeFile(dataDir, EPOCHS_LOG), openUntouched, read) ?? null;
}

/**
 * What is needed to hand one audit log's database over to the new cluster in a forced failover
 * (promotion).
 */
export interface StoreHandover {
  readonly formerClusterId: string;
  /** The successor cluster's first public key for this audit log. */
  readonly firstKey: string;
  /**
   * How much of this audit log survives the failover: the unit's number of events or, for the
   * cluster-wide log, the number of snapshots that all units have completed.
   */
  readonly kept: number;
}

/**
 * Durably re-keys an audit log's database for the new cluster after a forced failover, and moves
 * the old checkpoints to a separate table. Idempotent. A database that is corrupt, or has more than
 * survives the failover, is removed, and the server rebuilds it from the unit's data.
 */
export function handOverStore(dataDir: string, log: number, handover: StoreHandover): void {
  const file = storeFile(dataDir, log);
  const open = (): Database => {
    recoverWal(file);
    return new Sqlite(file);
  };
  const isKept = unlessCorrupt(file, open, (database) => {
    database.pragma('synchronous = FULL');
    database.pragma('fullfsync = ON');
    return database.transaction(() => rekey(database, log, handover)).immediate();
  });
  if (isKept !== true) removeStore(file);
}

function rekey(database: Database, log: number, handover: StoreHandover): boolean {
  const { formerClusterId, firstKey, kept } = handover;
  if (keyIn(database) === firstKey) return true;
  const value = (sql: string): unknown => database.prepare(sql).pluck().get();
  const newestSeal = (column: string) => `SELECT ${column} FROM seal ORDER BY epoch DESC LIMIT 1`;
  // The audit log may be ahead of the unit's database, if a power cut lost that database's last
  // commits.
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

/**
 * Opens an audit store and returns the result of `use`. Returns null if the store is missing,
 * corrupt, or without its tables.
 */
function unlessCorrupt<T>(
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
