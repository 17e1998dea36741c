import { existsSync, statfsSync } from 'node:fs';
import type { Database } from 'better-sqlite3';
import { EvenkeelError } from '../../core/error.ts';
import { BooksCorruption } from '../file/checksums/corruption-error.ts';
import { openingError } from '../file/connection.ts';
import { pagesOf } from '../file/pages.ts';
import { type BooksMeta, hasSchema } from '../file/schema.ts';
import { needsConversion, oldTables } from './convert.ts';
import { checkOldSchema, readAnyMeta } from './old-schema.ts';

/** Estimated speed at which one core converts legacy tables. */
const BYTES_A_SECOND = 10e6;
/** Upper bound for the size of a legacy table's replacement, as a multiple of that table's size. */
const GROWTH_MAX = 1.25;
/** Estimated speed at which a conversion builds the Merkle trees of a file and verifies it. */
const CHECKED_BYTES_A_SECOND = 10e6;
/**
 * Estimated disk space that a format conversion adds for Merkle trees, as a fraction of the file's
 * size. It fits a file full of remittance notes, and most others need less.
 */
const TREES_RATIO = 0.1;
const MIB = 1 << 20;

const TABLE_BYTES = `SELECT pgsize FROM dbstat WHERE name = ? AND aggregate = TRUE`;

export interface ConversionPlan {
  /** The files that need a format conversion, each with its `meta` row. */
  readonly books: readonly { readonly file: string; readonly meta: BooksMeta }[];
  readonly seconds: number;
  readonly neededBytes: number;
  readonly freeBytes: number;
}

/**
 * Estimates the time and disk space for converting those of `files` that exist and have an older
 * format. They must be on one file system. Throws `books_rotten` if a file is not a database, or
 * its schema is wrong for its format. With `onError`, such a file is reported and left out instead.
 */
export function planConversion(
  files: readonly string[],
  open: (file: string) => Database,
  onError?: (file: string, error: unknown) => void,
): ConversionPlan {
  const books = files.filter(existsSync).flatMap((file) => {
    try {
      return measure(file, open);
    } catch (error) {
      if (onError === undefined) throw error;
      onError(file, error);
      return [];
    }
  });
  const sum = (all: readonly number[]): number => all.reduce((a, b) => a + b, 0);
  const growths = books.map(({ growth }) => growth);
  const disk = books[0] && statfsSync(books[0].file);
  return {
    books,
    seconds: Math.ceil(sum(books.map(({ seconds }) => seconds))),
    // Every file may grow, and the one being converted has its new pages in the WAL too.
    neededBytes: Math.ceil(sum(growths) + Math.max(0, ...growths)),
    freeBytes: disk ? disk.bavail * disk.bsize : 0,
  };
}

/**
 * Returns an error message if the disk has too little free space for the planned conversion, and
 * otherwise null.
 */
export function lackOfSpace({ neededBytes, freeBytes }: ConversionPlan): string | null {
  if (freeBytes >= neededBytes) return null;
  const [needed, free] = [Math.ceil(neededBytes / MIB), Math.floor(freeBytes / MIB)];
  return `converting the books of an earlier release needs ${needed} MiB, and ${free} MiB are free`;
}

export function assertFreeSpace(plan: ConversionPlan, remedy: string): void {
  const lack = lackOfSpace(plan);
  if (lack !== null) throw new EvenkeelError('disk_full', `disk_full: ${lack}; ${remedy}`);
}

function measure(
  file: string,
  open: (file: string) => Database,
): { file: string; meta: BooksMeta; seconds: number; growth: number }[] {
  let database: Database | undefined;
  try {
    database = open(file);
    if (!hasSchema(database) || !needsConversion(database)) return [];
    const meta = readAnyMeta(database);
    checkOldSchema(database, file, meta.formatVersion);
    const size = database.prepare(TABLE_BYTES).pluck();
    const bytes = oldTables(database).reduce((sum, table) => sum + (size.get(table) as number), 0);
    const { usedBytes } = pagesOf(database);
    const seconds = bytes / BYTES_A_SECOND + usedBytes / CHECKED_BYTES_A_SECOND;
    return [{ file, meta, seconds, growth: GROWTH_MAX * bytes + TREES_RATIO * usedBytes }];
  } catch (error) {
    if (!(error instanceof BooksCorruption)) throw openingError(file, error);
    throw new EvenkeelError('books_rotten', error.message, { cause: error });
  } finally {
    database?.close();
  }
}
