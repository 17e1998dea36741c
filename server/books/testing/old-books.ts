import { readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import type { Database } from 'better-sqlite3';
import { TransferRowWord } from '../../../ledger/layout.ts';
import { u64At } from '../../core/words.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { booksFile } from '../file/connection.ts';
import { appendCrc } from '../file/with-crc.ts';
import { newFile } from './made-books.ts';

/**
 * The releases themselves wrote these books of unit 1 in cluster `c`, so never record them again.
 * Each is named after its format. Release 0.1.0 wrote 10, 0.2.0 wrote 11 to 13, and 0.3.0 the
 * others. Those of format 16 began with a snapshot, and have notes and erasures.
 * This maps the names to the CRC-32s of the `answersOf` each, as release 0.3.0 gave them.
 */
export const OLD_BOOKS = JSON.parse(stored('answers.json').toString()) as Record<string, object>;

export function stored(name: string): Buffer {
  const bytes = readFileSync(new URL(`../upgrade/testdata/${name}`, import.meta.url));
  return name.endsWith('.br') ? brotliDecompressSync(bytes) : bytes;
}

/** Returns the path of a fresh copy of the stored legacy file `name`, alone in its folder. */
export function oldBooks(name: string): string {
  const file = booksFile(dirname(newFile()), 1);
  writeFileSync(file, stored(`${name}.sqlite.br`));
  return file;
}

/** Stores a TRANSFER row by itself, as converted books may have it. */
export function insertSingleRow(database: Database, row: Uint32Array): void {
  const { crc, rowTimestamp } = TransferRowWord;
  tableOf(database, 'transfer_row').insert(
    u64At(row, rowTimestamp),
    appendCrc(row.subarray(0, crc), crc),
  );
}
