import type { Database } from 'better-sqlite3';

/**
 * These tables are always empty. They are made so that the release before this one opens the books,
 * and only upgrade/ reads what it has left in them.
 */
export const UNUSED_TABLES = `
  CREATE TABLE user_data (
    bits INTEGER NOT NULL,
    value BLOB NOT NULL,
    timestamp INTEGER NOT NULL,
    PRIMARY KEY (bits, value, timestamp)
  ) STRICT, WITHOUT ROWID;
  CREATE TABLE history (
    account INTEGER NOT NULL,
    timestamp INTEGER NOT NULL,
    balances BLOB NOT NULL,
    PRIMARY KEY (account, timestamp)
  ) STRICT, WITHOUT ROWID;
  CREATE TABLE transfer_id_run (
    last_id BLOB PRIMARY KEY,
    entries BLOB NOT NULL
  ) STRICT;
  CREATE TABLE account_change (
    place INTEGER PRIMARY KEY,
    account INTEGER NOT NULL,
    row BLOB NOT NULL
  ) STRICT;
  CREATE TABLE account_group (
    number INTEGER PRIMARY KEY,
    changes INTEGER NOT NULL
  ) STRICT;
`;

export const UNUSED_NAMES: readonly string[] = UNUSED_TABLES.match(/(?<=CREATE TABLE )\w+/g)!;

/** Such rows would be overlooked. So would an id in transfer_id that is not burnt. */
export function hasUnusedRows(database: Database): boolean {
  const sources = [...UNUSED_NAMES, 'transfer_id WHERE burnt = 0'];
  const sql = sources.map((source) => `SELECT 1 FROM ${source}`).join(' UNION ALL ');
  return database.prepare(sql).get() !== undefined;
}
