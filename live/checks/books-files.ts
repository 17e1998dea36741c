import { join } from 'node:path';
import { booksFile } from '../../server/books/file/connection.ts';
import { verifyBooks } from '../../server/books/verify/verify.ts';
import type { LocalCluster } from '../cluster/local-cluster.ts';

/** Names the SQLite files of a server's books, unit after unit. */
export function booksFilesOf({ folder }: { readonly folder: string }, units: number): string[] {
  const books = join(folder, 'data', 'books');
  return Array.from({ length: units }, (_, i) => booksFile(books, i + 1));
}

export interface Books extends Pick<LocalCluster, 'servers' | 'units'> {
  /** Without this every server holds every unit. */
  readonly holds?: (server: number, unit: number) => boolean;
}

/**
 * Works every balance, digest and history of a stopped cluster out from the rows of its books, and
 * tells which files say otherwise.
 */
export function verifyFiles({ servers, units, holds }: Books): string[] {
  const files = servers.flatMap((server) =>
    booksFilesOf(server, units).filter((_, i) => holds?.(server.id, i + 1) !== false),
  );
  return files.flatMap((file) => {
    const { difference } = verifyBooks(file, () => {});
    return difference === null ? [] : [`${file}: ${JSON.stringify(difference, bigintText)}`];
  });
}

function bigintText(_key: string, value: unknown): unknown {
  return typeof value === 'bigint' ? `${value}` : value;
}
