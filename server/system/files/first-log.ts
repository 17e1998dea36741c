import { setTimeout as sleep } from 'node:timers/promises';
import type { SnapshotMeta } from '../../../consensus/types.ts';
import { Log, type LogIdentity } from '../../core/log/log.ts';
import { beginLog } from '../../core/registry/begin-log.ts';
import type { RegistryEntry } from '../../core/registry/entry.ts';
import type { ServerConfig } from '../config/config.ts';
import { NodeDisk } from './disk.ts';

const POLL_MS = 5;

/**
 * Writes and flushes a server's first Raft log in `folder`, for a new cluster that starts from
 * existing databases, as after a restore or a disaster failover. `snapshots` has the Raft position
 * of each unit's database, and `registry` the first entries of the cluster's metadata Raft group.
 */
export async function writeFirstLog(
  folder: string,
  identity: LogIdentity,
  { segmentBytes, logCacheBytes: cacheBytes }: ServerConfig['limits'],
  registry: readonly RegistryEntry[],
  snapshots: readonly SnapshotMeta[],
): Promise<void> {
  const disk = new NodeDisk(folder);
  try {
    const log = Log.open(disk, identity, { segmentBytes, cacheBytes });
    beginLog(log, registry, snapshots);
    await new Promise<void>((resolve, reject) =>
      log.flush((error) => (error === null ? resolve() : reject(error))),
    );
  } finally {
    while (disk.busy) await sleep(POLL_MS);
    disk.close();
  }
}
