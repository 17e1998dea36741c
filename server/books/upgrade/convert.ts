// Converts the SQLite files of earlier releases. Only this folder knows their formats. They have
// fewer tables (old-schema.ts) and no Merkle trees. Changes of accounts may be buffered in a table
// (account-changes.ts), and indexes may be tables instead of LSM runs (old-indexes.ts). The last
// two also occur in format 16, because release 0.3.0 raised the number without moving rows.
//
// Transfers, events and notes are not rewritten. Whatever is moved or replaced is checked first, so
// corruption either stops the conversion or remains for `verify-books` to find.
//
// A server converts its files at startup (storage/convert-at-start.ts). Tools that must not change
// a file convert into temporary tables, which have no name on disk and contain no notes.

import type { Database } from 'better-sqlite3';
import { EvenkeelError } from '../../core/error.ts';
import { readSpan } from '../file/account-blocks.ts';
import { CheckedFile } from '../file/checked-file.ts';
import { TABLE_NAMES } from '../file/checksums/layouts.ts';
import { tablesOf } from '../file/checksums/tables.ts';
import { FORMAT_VERSION, writeMeta } from '../file/schema.ts';
import { applyAccountChanges } from './account-changes.ts';
import { moveIndexes } from './old-indexes.ts';
import { checkOldSchema, completeSchema, readAnyMeta } from './old-schema.ts';
import { OLD_NAMES } from './old-tables.ts';
import { countRows, type StepProgress, type TargetSchema, type UpgradeSteps } from './steps.ts';

/** Whether a unit's SQLite file has an older format, and must be converted before use. */
export function needsConversion(database: Database): boolean {
  return readAnyMeta(database).formatVersion < FORMAT_VERSION;
}

/** Returns the names of the file's tables whose rows a format conversion moves or overwrites. */
export function oldTables(database: Database): string[] {
  const has = database.prepare('SELECT 1 FROM main.sqlite_schema WHERE name = ?');
  const tables = ['transfer_id', ...OLD_NAMES].filter((table) => has.get(table));
  return countRows(database, 'account_change') > 0 ? [...tables, 'account_row'] : tables;
}

/**
 * Converts an older file to the current format, in place ('main') or into temporary tables
 * ('temp'), and yields progress. The caller must be in a transaction, and must roll back after an
 * error.
 */
export function* convert(database: Database, target: TargetSchema): UpgradeSteps {
  const file = new CheckedFile(database.name, { open: () => database });
  const meta = readAnyMeta(database);
  checkOldSchema(database, file.file, meta.formatVersion);
  const tables = oldTables(database);
  for (const table of tables) {
    yield { step: `checking table ${table}`, done: 0, total: 0 };
    const found = database.pragma(`main.integrity_check(${table})`, { simple: true });
    if (found !== 'ok') throw file.corrupt(table, String(found));
  }
  yield { step: 'adding tables', done: 0, total: 0 };
  const accounts = tables.filter((table) => table === 'account_row');
  const changed = ['meta', 'note_erasure', 'run_list', 'run_segment', 'run_block', ...accounts];
  completeSchema(database, target, changed);
  // Nothing can verify the index of the last erasure, and one that is too low would leave erased
  // notes in the Raft log. An upper bound is enough.
  database.prepare('UPDATE note_erasure SET log_index = ?').run(meta.index);
  yield* applyAccountChanges(file);
  const checked = tablesOf(database);
  for (const name of checked.build(TABLE_NAMES.filter((name) => name !== 'transfer_id')))
    yield { step: `computing the checksums of ${name}`, done: 0, total: 0 };
  checkSpan(file);
  yield* moveIndexes(file, meta, target);
  yield { step: 'emptying the old tables', done: 0, total: 0 };
  emptyOldTables(database, target);
  for (const _ of checked.get('transfer_id').trackAll());
  writeMeta(database, { ...meta, formatVersion: FORMAT_VERSION });
}

/**
 * Ends a format conversion by dropping the legacy tables, and reducing transfer_id to the
 * tombstones of failed transfers. These few are set aside and put back, because emptying a whole
 * table writes hardly any pages. With the target 'temp', it only shadows transfer_id with a
 * temporary table.
 */
function emptyOldTables(database: Database, target: TargetSchema): void {
  const failed = 'SELECT * FROM main.transfer_id WHERE burnt <> 0';
  if (target === 'temp') {
    database.exec(`CREATE TABLE temp.transfer_id (id BLOB PRIMARY KEY, timestamp, burnt) WITHOUT ROWID;
      INSERT INTO temp.transfer_id ${failed}`);
    return;
  }
  database.exec(`CREATE TABLE burnt_id AS ${failed}`);
  for (const table of OLD_NAMES) database.exec(`DROP TABLE ${table}`);
  database.exec('DELETE FROM transfer_id');
  database.exec('INSERT INTO transfer_id SELECT * FROM burnt_id; DROP TABLE burnt_id');
}

/**
 * Makes a file of an older format look converted to this connection, which may be read-only, by
 * means of temporary tables. If another program writes the file, that holds only within the
 * caller's transaction.
 */
export function convertTemporarily(
  database: Database,
  onProgress: (now: StepProgress) => void,
): void {
  database.transaction(() => {
    for (const progress of convert(database, 'temp')) onProgress(progress);
  })();
}

/**
 * Lets the connection's temporary tables spill to TMPDIR, and returns it. Call it before the first
 * is created.
 */
export function withTempFiles(database: Database): Database {
  database.pragma('temp_store = FILE');
  return database;
}

/**
 * Wraps a function that opens a stopped server's SQLite file, so that a file of an older format is
 * converted in temporary tables and stays unchanged.
 */
export function converting(open: (file: string) => Database): (file: string) => Database {
  return (file) => {
    const database = open(file);
    try {
      if (needsConversion(database)) convertTemporarily(withTempFiles(database), () => {});
      return database;
    } catch (error) {
      database.close();
      if ((error as { code?: unknown }).code !== 'SQLITE_FULL') throw error;
      const text = `disk_full: ${file} is of an earlier release, and its temporary conversion has run out of free space; set TMPDIR to a directory with more free space`;
      throw new EvenkeelError('disk_full', text, { cause: error });
    }
  };
}

/**
 * Checks that the log of account balances (account_block) has exactly the range of entries that the
 * legacy table account_span records.
 */
function checkSpan(file: CheckedFile): void {
  const { first, next } = readSpan(file.database);
  const sql = 'SELECT next - first = ? AND first IN (?, next) FROM account_span';
  const fits = file.database.prepare(sql).pluck();
  if (fits.get(next - first, first) !== 1)
    throw file.corrupt('account_block', 'it has other entries than account_span names');
}
