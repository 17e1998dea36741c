import type { CheckedFile } from '../file/checked-file.ts';
import { modelObjects, objectsOf } from '../file/schema-objects.ts';
import { differ, mustEqual } from './difference.ts';

const INDEXED_TABLES = `SELECT DISTINCT tbl_name FROM sqlite_schema WHERE type = 'index'`;

/**
 * Runs SQLite's own checks of the file's structure, and of the agreement of indexes with their
 * tables.
 */
export function checkStructure(file: CheckedFile): void {
  const { database } = file;
  const mustPass = (pragma: string) => {
    const found = file.reading('file', () => database.pragma(pragma, { simple: true }));
    mustEqual('file', `PRAGMA ${pragma}`, 'ok', String(found));
  };
  mustPass('quick_check(1)');
  // The quick check is complete only for tables without an index. A query that finds a column in an
  // index never reads the table's own copy of it.
  const tables = file.reading('file', () => database.prepare(INDEXED_TABLES).pluck().all());
  for (const table of tables as string[]) mustPass(`integrity_check(${table})`);
}

/** Checks that the tables, indexes and views are exactly those of a newly created file. */
export function checkSchema(file: CheckedFile): void {
  const expected = modelObjects();
  const found = file.reading('sqlite_schema', () => objectsOf(file.database));
  for (const [name, sql] of expected) {
    mustEqual('sqlite_schema', name, sql, found.get(name) ?? 'nothing');
  }
  for (const [name, sql] of found) {
    if (!expected.has(name)) differ('sqlite_schema', name, 'nothing', sql);
  }
}
