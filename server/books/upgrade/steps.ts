import type { Database } from 'better-sqlite3';
import { BooksCorruption } from '../file/checksums/corruption-error.ts';

/**
 * Where a format conversion writes: into the file itself, or into temporary tables. SQLite resolves
 * names in `temp` first, so these shadow the file's tables for that connection.
 */
export type TargetSchema = 'main' | 'temp';

/** Progress of one step of a format conversion, in rows. `total` is 0 if it is unknown. */
export interface StepProgress {
  readonly step: string;
  readonly done: number;
  readonly total: number;
}

export type UpgradeSteps = Generator<StepProgress, void>;

/**
 * Default number of rows per read of a legacy table, chosen so that the LSM blocks and groups of
 * fence pointers written from them are full.
 */
const PAGE_ROWS = 20_480;

/** Returns the number of rows in a table of the file, or 0 if there is no such table. */
export function countRows(database: Database, table: string): number {
  const has = database.prepare('SELECT 1 FROM main.sqlite_schema WHERE name = ?').get(table);
  return has ? (database.prepare(`SELECT count(*) FROM main.${table}`).pluck().get() as number) : 0;
}

export interface TableScan<Row> {
  readonly table: string;
  /** The table's key columns, comma-separated. They come first in each row. */
  readonly key: string;
  readonly columns: string;
  readonly pageRows?: number;
  readonly take: (rows: Row[]) => void;
}

/**
 * Passes all rows of a table to `take`, in batches in key order, and yields progress after each.
 */
export function* scanTable<Row extends unknown[]>(
  database: Database,
  { table, key, columns, pageRows = PAGE_ROWS, take }: TableScan<Row>,
): UpgradeSteps {
  const total = countRows(database, table);
  if (total === 0) return;
  const page = (where: string) => {
    const sql = `SELECT ${key}, ${columns} FROM main.${table} AS old ${where}
      ORDER BY ${key} LIMIT ${pageRows}`;
    return database.prepare(sql).raw().safeIntegers();
  };
  const next = page(`WHERE (${key}) > (${key.replace(/\w+/g, '?')})`);
  let done = 0;
  for (let rows = page('').all() as Row[]; rows.length > 0;) {
    take(rows);
    done += rows.length;
    yield { step: `reading table ${table}`, done, total };
    rows = next.all(rows.at(-1)!.slice(0, key.split(',').length)) as Row[];
  }
  if (done !== total) throw new BooksCorruption(database.name, table, 'its rows are out of order');
}
