import { existsSync, statfsSync } from 'node:fs';
import type { Database } from 'better-sqlite3';
import { EvenkeelError } from '../../core/error.ts';
import { BooksDamage } from '../file/checksums/damage.ts';
import { openingError } from '../file/connection.ts';
import { pagesOf } from '../file/pages.ts';
import { hasSchema, type Meta } from '../file/schema.ts';
import { needsConversion, oldTables } from './convert.ts';
import { checkOldSchema, readAnyMeta } from './old-schema.ts';

/** One core converts about this many bytes of old tables in a second. */
const BYTES_A_SECOND = 10e6;
/** What replaces an old table takes at most this many times its bytes. */
const GROWTH_MAX = 1.25;
/** It computes the checksums of about this many bytes of the books in a second, and verifies them. */
const CHECKED_BYTES_A_SECOND = 10e6;
/** The checksum trees take about this share of books that are full of notes, and less of most others. */
const TREES_SHARE = 0.1;
const MIB = 1 << 20;

const TABLE_BYTES = `SELECT pgsize FROM dbstat WHERE name = ? AND aggregate = TRUE`;

export interface ConversionPlan {
  /** Only these books need a conversion. */
  readonly books: readonly { readonly file: string; readonly meta: Meta }[];
  readonly seconds: number;
  readonly neededBytes: number;
  readonly freeBytes: number;
}

/**
 * Tells what it takes to convert those of the files that exist. They share one file system. Throws
 * `books_rotten` if a file is no database, or its schema is not that of its format. With `onError`
 * such a file is left out instead.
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
    // Each file may grow, and the one under way has its new pages in the WAL too.
    neededBytes: Math.ceil(sum(growths) + Math.max(0, ...growths)),
    freeBytes: disk ? disk.bavail * disk.bsize : 0,
  };
}

/** Gives null if there is enough free space. */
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
): { file: string; meta: Meta; seconds: number; growth: number }[] {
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
    return [{ file, meta, seconds, growth: GROWTH_MAX * bytes + TREES_SHARE * usedBytes }];
  } catch (error) {
    if (!(error instanceof BooksDamage)) throw openingError(file, error);
    throw new EvenkeelError('books_rotten', error.message, { cause: error });
  } finally {
    database?.close();
  }
}
