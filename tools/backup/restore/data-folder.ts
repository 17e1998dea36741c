import { constants, copyFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { EntryKind, type Membership } from '../../../consensus/types.ts';
import { RESTORED_TERM } from '../../../ledger/backup/rebuild.ts';
import { LOG_FORMAT_VERSION, Log } from '../../../server/core/log/log.ts';
import { encodeRegistryEntry, type RegistryEntry } from '../../../server/core/registry/entry.ts';
import { REGISTRY_UNIT } from '../../../server/core/topology.ts';
import { booksFile } from '../../../server/node/books/file/connection.ts';
import type { ServerConfig } from '../../../server/node/config/config.ts';
import { openDataFolder } from '../../../server/node/files/data-folder.ts';
import { NodeDisk } from '../../../server/node/files/disk.ts';
import { syncPath } from '../../../server/node/files/sync-path.ts';
import type { RestoredBooks } from './books.ts';

const POLL_MS = 5;

/** All founders begin with the same. */
export interface Beginning {
  readonly books: readonly RestoredBooks[];
  readonly membership: Membership;
  readonly registry: readonly RegistryEntry[];
}

/**
 * Writes the data folder of one founder of a restored cluster, as if it had run and had just copied
 * these books. The log comes last, for no server starts with books that have none.
 */
export async function writeDataFolder(
  path: string,
  config: ServerConfig,
  beginning: Beginning,
): Promise<void> {
  const { clusterId, server, zone, limits } = config;
  const identity = { clusterId, server, zone, formatVersion: LOG_FORMAT_VERSION };
  const founders = config.servers.map(({ id }) => id);
  const folder = openDataFolder(path, identity, founders);
  try {
    copyBooks(join(path, 'books'), beginning.books);
    const disk = new NodeDisk(join(path, 'log'));
    try {
      const { segmentBytes, logCacheBytes: cacheBytes } = limits;
      const log = Log.open(disk, identity, { segmentBytes, cacheBytes });
      beginLog(log, beginning);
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

/** All founders get the same entries, so these are committed from the start. */
function beginLog(log: Log, { books, membership, registry }: Beginning): void {
  const term = RESTORED_TERM;
  const entries = registry.map((entry, i) => {
    return { index: i + 1, term, kind: EntryKind.command, payload: encodeRegistryEntry(entry) };
  });
  log.append(REGISTRY_UNIT, entries);
  log.setHardState(REGISTRY_UNIT, { term, vote: 0, commit: entries.length });
  for (const { unit, index } of books) {
    log.reset(unit, { index, term, membership });
    log.setHardState(unit, { term, vote: 0, commit: index });
  }
}
