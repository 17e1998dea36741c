/**
 * Schema of the tables for archiving. The base is the unit's state at the archive horizon.
 * - archive: one row. `horizon` is the unit's horizon and `base` the result of `encodeBase`. Either
 *   may be empty, and both end with a CRC-32. `pruned` is the epoch of the base whose archived rows
 *   have all been deleted.
 * - base_part: the base's parts, as Zstandard frames. The CRC-32 covers key and frame.
 * - kept_row: an index by account of the old rows that a keep rule retains. It is needed because
 *   their links to previous rows may lead to deleted ones.
 */
export const BASE_TABLES = `
  CREATE TABLE archive (
    horizon BLOB NOT NULL,
    base BLOB NOT NULL,
    pruned INTEGER NOT NULL
  ) STRICT;
  INSERT INTO archive VALUES (x'00000000', x'00000000', 0);
  CREATE TABLE base_part (
    epoch INTEGER NOT NULL,
    kind INTEGER NOT NULL,
    number INTEGER NOT NULL,
    frame BLOB NOT NULL,
    crc INTEGER NOT NULL,
    PRIMARY KEY (epoch, kind, number)
  ) STRICT;
  CREATE TABLE kept_row (
    account BLOB NOT NULL,
    timestamp INTEGER NOT NULL,
    PRIMARY KEY (account, timestamp)
  ) STRICT, WITHOUT ROWID;
`;
