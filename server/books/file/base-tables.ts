/**
 * - archive: one row. `horizon` has the words of the unit's horizon and `base` those of `encodeBase`,
 *   or none, and then a CRC-32. `pruned` is the epoch of the base behind which all is deleted.
 * - base_part: the parts of the base as frames of Zstandard. The CRC-32 covers key and frame.
 * - kept_row: the rows behind the base that a rule keeps, by account, for their links lead nowhere.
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
