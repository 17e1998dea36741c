import { constants, copyFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Membership } from '../../../consensus/types.ts';
import { RESTORED_TERM } from '../../../ledger/backup/rebuild.ts';
import { booksFile } from '../../../server/books/file/connection.ts';
import { LOG_FORMAT_VERSION, Log } from '../../../server/core/log/log.ts';
import { beginLog } from '../../../server/core/registry/begin-log.ts';
import type { RegistryEntry } from '../../../server/core/registry/entry.ts';
import type { ServerConfig } from '../../../server/system/config/config.ts';
import { openDataFolder } from '../../../server/system/files/data-folder.ts';
import { NodeDisk } from '../../../server/system/files/disk.ts';
import { syncPath } from '../../../server/system/files/sync-path.ts';
import type { RestoredBooks } from './books.ts';

const POLL_MS = 5;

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
  state: RestoredState,
): Promise<void> {
  const { clusterId, server, zone, limits } = config;
  const identity = { clusterId, server, zone, formatVersion: LOG_FORMAT_VERSION };
  const founders = config.servers.map(({ id }) => id);
  const folder = openDataFolder(path, identity, founders);
  try {
    copyBooks(join(path, 'books'), state.books);
    const disk = new NodeDisk(join(path, 'log'));
    try {
      const { segmentBytes, logCacheBytes: cacheBytes } = limits;
      const log = Log.open(disk, identity, { segmentBytes, cacheBytes });
      const { registry, books, membership } = state;
      const snapshots = books.map(({ index }) => ({ index, term: RESTORED_TERM, membership }));
      beginLog(log, registry, snapshots);
      await new Promise<void>((resolve, reject) =>
        log.flush((error) => (error === null ? resolve() : reject(error))),
      );
    } finally {
      while (disk.busy) await sleep(POLL_MS);
      disk.close();
    }
    syncPath(path);
  } finally {
    folder.release();
  }
}

function copyBooks(folder: string, books: readonly RestoredBooks[]): void {
  mkdirSync(folder);
  for (const { unit, file } of books) {
    copyFileSync(file, booksFile(folder, unit), constants.COPYFILE_FICLONE);
    syncPath(booksFile(folder, unit));
  }
  syncPath(folder);
}
