import { crc32 } from 'node:zlib';

const EMPTY = JSON.stringify({ nextNumber: 1, runs: {} });

/**
 * Schema of the LSM indexes' sorted runs.
 * - run_list: one row, with the manifest of all runs as JSON. It repeats meta.transfer_count, so
 *   that a stale manifest is detected.
 * - run_segment: by run and big-endian key, the fence pointers and Bloom filters of several blocks
 *   (runs/segment.ts).
 * - run_block: the blocks of sorted entries (runs/block.ts).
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
