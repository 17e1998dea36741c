/**
 * Schema of the legacy tables, some of which each earlier file format has. A conversion moves their
 * rows, and drops them.
 */
export const OLD_TABLES = `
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
  CREATE TABLE account_span (
    first INTEGER NOT NULL,
    next INTEGER NOT NULL
  ) STRICT;
  INSERT INTO account_span VALUES (0, 0);
`;

export const OLD_NAMES: readonly string[] = OLD_TABLES.match(/(?<=CREATE TABLE )\w+/g)!;
