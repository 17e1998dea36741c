import { mkdtempSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { EvenkeelClient } from '../../client/index.ts';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { onCluster } from '../on-cluster.ts';

/** The layout that `init` chooses for one server in each zone. */
export const DEFAULT_UNITS = { units: 4, spareUnits: 3 };
export const EVENKEEL = [process.execPath, resolve(import.meta.dirname, '../../cmd/main.ts')];

/** Runs `work` on a cluster of the default layout, in a temporary folder within `parent`. */
export async function onDefaultCluster<T>(
  parent: string,
  settings: Parameters<typeof onCluster>[1],
  work: (cluster: LocalCluster, clients: readonly EvenkeelClient[], folder: string) => Promise<T>,
): Promise<T> {
  const dataDir = mkdtempSync(join(parent, 'scale-'));
  const { signal } = new AbortController();
  const options = {
    ...DEFAULT_UNITS,
    dataDir,
    command: [...EVENKEEL, 'server'],
    signal,
    progress: console.error,
  };
  try {
    return await onCluster(options, settings, (cluster, clients) =>
      work(cluster, clients, dataDir),
    );
  } finally {
    rmSync(dataDir, { recursive: true, force: true });
  }
}
