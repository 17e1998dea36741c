import { existsSync, statfsSync } from 'node:fs';
import type { Database } from 'better-sqlite3';
import { EvenkeelError } from '../../core/error.ts';
import { BooksDamage } from '../file/checked-file.ts';
import { openingError } from '../file/connection.ts';
import { hasSchema, type Meta } from '../file/schema.ts';
import { needsConversion, oldTables } from './convert.ts';
import { checkOldSchema, readAnyMeta } from './old-schema.ts';

/** One core converts about this many bytes of old tables in a second. */
const BYTES_A_SECOND = 10e6;
/** What replaces an old table takes at most this many times its bytes. */
const GROWTH_MAX = 1.25;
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
 * `books_rotten` if a file is no database, or its schema is not that of its format.
 */
export function planConversion(
  files: readonly string[],
  open: (file: string) => Database,
): ConversionPlan {
  const books = files.filter(existsSync).flatMap((file) => measure(file, open));
  const sizes = books.map(({ bytes }) => bytes);
  const bytes = sizes.reduce((sum, size) => sum + size, 0);
  const disk = books[0] && statfsSync(books[0].file);
  return {
    books,
    seconds: Math.ceil(bytes / BYTES_A_SECOND),
    // Each file may grow, and the one under way has its new pages in the WAL too.
    neededBytes: Math.ceil(GROWTH_MAX * (bytes + Math.max(0, ...sizes))),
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
): { file: string; meta: Meta; bytes: number }[] {
  let database: Database | undefined;
  try {
    database = open(file);
    if (!hasSchema(database) || !needsConversion(database)) return [];
    const meta = readAnyMeta(database);
    checkOldSchema(database, file, meta.formatVersion);
    const size = database.prepare(TABLE_BYTES).pluck();
    const bytes = oldTables(database).reduce((sum, table) => sum + (size.get(table) as number), 0);
    return [{ file, meta, bytes }];
  } catch (error) {
    if (!(error instanceof BooksDamage)) throw openingError(file, error);
    throw new EvenkeelError('books_rotten', error.message, { cause: error });
  } finally {
    database?.close();
  }
}
