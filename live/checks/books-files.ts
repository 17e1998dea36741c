import { join } from 'node:path';
import { booksFile } from '../../server/books/file/connection.ts';
import { verifyBooks } from '../../server/books/verify/verify.ts';
import type { LocalCluster } from '../cluster/local-cluster.ts';

/** Returns the paths of a server's SQLite books, one file per unit, in unit order. */
export function booksFilesOf({ folder }: { readonly folder: string }, units: number): string[] {
  const books = join(folder, 'data', 'books');
  return Array.from({ length: units }, (_, i) => booksFile(books, i + 1));
}

/** Locates the SQLite books of a local cluster: its servers, and which units each one has. */
export interface ClusterBooks extends Pick<LocalCluster, 'servers' | 'units'> {
  /** Whether a server has a replica of a unit. If omitted, every server has all units. */
  readonly holds?: (server: number, unit: number) => boolean;
}

/**
 * Recomputes every balance, digest and history of a stopped cluster from the rows of its SQLite
 * books. Returns one message per file whose stored values differ.
 */
export function verifyFiles({ servers, units, holds }: ClusterBooks): string[] {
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
