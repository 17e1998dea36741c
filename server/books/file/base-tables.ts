/**
 * Schema of the tables for archiving, which deletes the transfers up to some time (horizon) and
 * keeps a summary in their place (base).
 * - archive: one row with the encoded horizon and base. Either may be empty, and both end with a
 *   CRC-32. `pruned` is the snapshot number (epoch) of the last base whose archived rows are all
 *   deleted.
 * - base_part: the base's data in chunks, as Zstandard frames. The CRC-32 covers key and frame.
 * - kept_row: an index by account of the old transfers that are exempt from deletion. It is needed
 *   because their links to an account's previous transfers may lead to deleted ones.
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
