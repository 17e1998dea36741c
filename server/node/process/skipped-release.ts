import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { EvenkeelError } from '../../core/error.ts';
import { CLUSTER_VERSION_MIN } from '../../core/release.ts';
import type { ServerConfig } from '../../system/config/config.ts';
import { writeAtomic } from '../../system/files/atomic-file.ts';
import type { ServerTls } from '../../system/tls/server-tls.ts';
import { inspectServer } from './inspect-server.ts';
import { namedServers } from './members.ts';

const FILE = 'release.json';

/**
 * Throws `release_skipped` if a server of the cluster runs a release older than the previous one.
 * Call it before opening the data folder, which may convert the books irreversibly.
 * It checks only at a release's first start in a folder. Later, an old server started by mistake
 * must not keep this one down, and is refused at the handshake instead (`PeerVersions`).
 */
export async function refuseSkippedRelease(
  config: ServerConfig,
  tls: ServerTls | null,
): Promise<void> {
  if (hasStarted(config.dataDir)) return;
  const peers = namedServers(config, null).filter(({ id }) => id !== config.server);
  const results = await Promise.all(peers.map((peer) => inspectServer(peer, config.server, tls)));
  const older = results
    .flatMap(({ users }) => ('topology' in users ? [users.topology] : []))
    .filter(({ clusterId }) => clusterId === config.clusterId)
    .filter(({ ruleVersion }) => ruleVersion < CLUSTER_VERSION_MIN)
    .map(({ serverId, ruleVersion }) => `server ${serverId} supports ${ruleVersion}`);
  if (older.length === 0) return;
  throw new EvenkeelError(
    'release_skipped',
    `release_skipped: this release runs only beside servers that support cluster version ${CLUSTER_VERSION_MIN}, but ${older.join(' and ')}; nothing in ${config.dataDir} was changed. Upgrade one release at a time, or stop all older servers before you start this release`,
  );
}

/**
 * Records that this release has started in the data folder, so that later starts skip
 * `refuseSkippedRelease`. Call it once the log and the books are open.
 */
export function recordStart(folder: string): void {
  if (hasStarted(folder)) return;
  try {
    writeAtomic(folder, FILE, { clusterVersionMin: CLUSTER_VERSION_MIN });
  } catch {
    // A server must be able to start on a full disk. The next start checks the peers again.
  }
}

function hasStarted(folder: string): boolean {
  const path = join(folder, FILE);
  if (!existsSync(path)) return false;
  try {
    const recorded = JSON.parse(readFileSync(path, 'utf8')) as { clusterVersionMin: number };
    return recorded.clusterVersionMin >= CLUSTER_VERSION_MIN;
  } catch {
    return false; // The peers are checked again, and the file is rewritten.
  }
}
