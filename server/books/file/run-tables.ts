import { crc32 } from 'node:zlib';

const EMPTY = JSON.stringify({ nextNumber: 1, runs: {} });

/**
 * run_list has a RunList (runs/list.ts) as JSON. It repeats meta.transfer_count, so that an outdated list shows.
 * run_segment leads from a key, as big-endian bytes, to a segment (runs/segment.ts), and that to the
 * rows of run_block (runs/block.ts).
 */
export const RUN_TABLES = `
  CREATE TABLE run_list (
    transfer_count INTEGER NOT NULL,
    list TEXT NOT NULL,
    crc INTEGER NOT NULL
  ) STRICT;
  INSERT INTO run_list SELECT transfer_count, '${EMPTY}', ${crc32(EMPTY)} FROM meta;
  CREATE TABLE run_segment (
    run INTEGER NOT NULL,
    last_key BLOB NOT NULL,
    fences BLOB NOT NULL,
    PRIMARY KEY (run, last_key)
  ) STRICT;
  CREATE TABLE run_block (
    place INTEGER PRIMARY KEY,
    entries BLOB NOT NULL
  ) STRICT;
`;
