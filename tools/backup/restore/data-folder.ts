import { mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import type { Membership } from '../../../consensus/types.ts';
import { RESTORED_TERM } from '../../../ledger/backup/rebuild.ts';
import { booksFile } from '../../../server/books/file/connection.ts';
import type { RegistryEntry } from '../../../server/core/registry/entry.ts';
import type { ServerConfig } from '../../../server/system/config/config.ts';
import { identityFor, openDataFolder } from '../../../server/system/files/data-folder.ts';
import { writeFirstLog } from '../../../server/system/files/first-log.ts';
import { syncPath } from '../../../server/system/files/sync-path.ts';
import { booksOfServer, type RestoredBooks } from './books.ts';

/** The initial state of a restored cluster, identical on all its servers. */
export interface RestoredState {
  readonly books: readonly RestoredBooks[];
  readonly membership: Membership;
  readonly registry: readonly RegistryEntry[];
}

/**
 * Writes the data folder of one server of a restored cluster, as if it had just installed these
 * books as Raft snapshots. The log is written last, because no server starts with books but no log.
 */
export async function writeDataFolder(
  path: string,
  config: ServerConfig,
  { books, membership, registry }: RestoredState,
): Promise<void> {
  const identity = identityFor(config);
  const founders = config.servers.map(({ id }) => id);
  const folder = openDataFolder(path, identity, founders);
  try {
    moveBooks(join(path, 'books'), books, identity.server);
    const snapshots = books.map(({ index }) => ({ index, term: RESTORED_TERM, membership }));
    await writeFirstLog(join(path, 'log'), identity, config.limits, registry, snapshots);
    syncPath(path);
  } finally {
    folder.release();
  }
}

function moveBooks(folder: string, books: readonly RestoredBooks[], server: number): void {
  mkdirSync(folder);
  for (const { unit, file } of books)
    renameSync(booksOfServer(file, server), booksFile(folder, unit));
  syncPath(folder);
}
