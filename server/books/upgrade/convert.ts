/**
 * This folder alone knows the books of earlier releases. They lack tables (old-schema.ts) and the
 * checksum trees. Changes of accounts may wait in a table (account-changes.ts), and indexes may be
 * tables instead of sorted runs (old-indexes.ts). The last two also occur in format 16, because
 * release 0.3.0 raised the number without moving rows.
 *
 * Transfers, events and notes are not rewritten. What is moved or replaced is checked first, so
 * damage either stops the conversion, or is still there for `verify-books` to find.
 *
 * A server converts its files at a start (storage/convert-at-start.ts). Tools that must not change
 * a file convert into temporary tables, which have no name on disk and no notes.
 */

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
import { countRows, type Progress, type Steps, type Target } from './steps.ts';

export function needsConversion(database: Database): boolean {
  return readAnyMeta(database).formatVersion < FORMAT_VERSION;
}

/** Gives the tables of the file whose rows are moved or overwritten. */
export function oldTables(database: Database): string[] {
  const has = database.prepare('SELECT 1 FROM main.sqlite_schema WHERE name = ?');
  const tables = ['transfer_id', ...OLD_NAMES].filter((table) => has.get(table));
  return countRows(database, 'account_change') > 0 ? [...tables, 'account_row'] : tables;
}

/** The caller must be in a transaction, and must roll back after an error. */
export function* convert(database: Database, target: Target): Steps {
  const file = new CheckedFile(database.name, { open: () => database });
  const meta = readAnyMeta(database);
  checkOldSchema(database, file.file, meta.formatVersion);
  const tables = oldTables(database);
  for (const table of tables) {
    yield { step: `checking table ${table}`, done: 0, total: 0 };
    const found = database.pragma(`main.integrity_check(${table})`, { simple: true });
    if (found !== 'ok') throw file.damage(table, String(found));
  }
  yield { step: 'adding tables', done: 0, total: 0 };
  const accounts = tables.filter((table) => table === 'account_row');
  completeSchema(database, target, ['meta', 'run_list', 'run_segment', 'run_block', ...accounts]);
  yield* applyAccountChanges(file);
  const checked = tablesOf(database);
  for (const name of checked.build(TABLE_NAMES.filter((name) => name !== 'transfer_id')))
    yield { step: `computing the checksums of ${name}`, done: 0, total: 0 };
  checkSpan(file);
  yield* moveIndexes(file, meta, target);
  yield { step: 'emptying the old tables', done: 0, total: 0 };
  emptyOldTables(database, target);
  for (const _ of checked.get('transfer_id').listAll());
  writeMeta(database, { ...meta, formatVersion: FORMAT_VERSION });
}

/** Emptying a whole table writes hardly a page, so the few burnt ids are set aside and put back. */
function emptyOldTables(database: Database, target: Target): void {
  const burnt = 'SELECT * FROM main.transfer_id WHERE burnt <> 0';
  if (target === 'temp') {
    database.exec(`CREATE TABLE temp.transfer_id (id BLOB PRIMARY KEY, timestamp, burnt) WITHOUT ROWID;
      INSERT INTO temp.transfer_id ${burnt}`);
    return;
  }
  database.exec(`CREATE TABLE burnt_id AS ${burnt}`);
  for (const table of OLD_NAMES) database.exec(`DROP TABLE ${table}`);
  database.exec('DELETE FROM transfer_id');
  database.exec('INSERT INTO transfer_id SELECT * FROM burnt_id; DROP TABLE burnt_id');
}

/**
 * Makes older books look converted to this connection, which may be read-only. If another program
 * writes the file, that holds only within the caller's transaction.
 */
export function convertTemporarily(database: Database, onProgress: (now: Progress) => void): void {
  database.transaction(() => {
    for (const progress of convert(database, 'temp')) onProgress(progress);
  })();
}

/** Lets temporary tables grow beyond memory, into TMPDIR. Call this before the first is made. */
export function withTempFiles(database: Database): Database {
  database.pragma('temp_store = FILE');
  return database;
}

/** Wraps a way to open the books of a stopped server, so that they may be of any release. */
export function converting(open: (file: string) => Database): (file: string) => Database {
  return (file) => {
    const database = open(file);
    try {
      if (needsConversion(database)) convertTemporarily(withTempFiles(database), () => {});
      return database;
    } catch (error) {
      database.close();
      if ((error as { code?: unknown }).code !== 'SQLITE_FULL') throw error;
      const text = `disk_full: ${file} is of an earlier release, and its temporary conversion has run out of free space; set TMPDIR to a directory with more`;
      throw new EvenkeelError('disk_full', text, { cause: error });
    }
  };
}

/** The one row of account_span told which entries account_block must have. */
function checkSpan(file: CheckedFile): void {
  const { first, next } = readSpan(file.database);
  const sql = 'SELECT next - first = ? AND first IN (?, next) FROM account_span';
  if (
    file.database
      .prepare(sql)
      .pluck()
      .get(next - first, first) !== 1
  )
    throw file.damage('account_block', 'it has other entries than account_span names');
}
