import type { Release } from '../../core/release.ts';
import { ID_FILTER_MEMORY_SHARE } from '../../core/server/id-filter-memory.ts';
import { accountsMaxOf } from '../../core/server/memory.ts';
import type { ServerOptions } from '../../core/server/server.ts';
import { availableMemory, scaledCacheSize } from '../memory-budget.ts';
import type { ServerConfig } from './config.ts';

/**
 * Maps the configuration to the options of the deterministic server core. `founders` are the
 * cluster's initial voters.
 */
export function coreOptions(
  config: ServerConfig,
  founders: readonly number[],
  release: Release,
): ServerOptions {
  const { consensus, limits } = config;
  return {
    self: config.server,
    zone: config.zone,
    clusterId: config.clusterId,
    topology: {
      zones: config.zones,
      servers: config.servers.map(({ id, zone }) => ({ id, zone })),
      ledgers: config.ledgers,
      units: config.units,
      spareUnits: config.spareUnits,
      copies: config.copies,
    },
    beginsWithRights: config.access.administrators.length > 0,
    founders,
    release,
    ...consensus,
    segmentBytes: limits.segmentBytes,
    logCacheBytes: scaledCacheSize(limits.logCacheBytes, memoryOf(config)),
    logKeepBytes: limits.logKeepBytes,
    copyBytesPerSecond: limits.snapshotBytesPerSecond,
    diskReserveBytes: limits.diskReserveBytes,
    accountsMax: accountsMaxOf(memoryOf(config)),
    idFilterBytes: memoryOf(config) * ID_FILTER_MEMORY_SHARE,
    residentTransfersMax: limits.residentTransfersMax,
  };
}

/**
 * Returns the server's memory budget in bytes: the configured one, or else all that is available.
 */
export function memoryOf({ limits }: ServerConfig): number {
  return limits.memoryBytes || availableMemory();
}
