import { LOG_KEEP_TIMES_MAX, LOG_NEEDED_BYTES_MIN, LOG_PURGE_KEEP_BYTES } from '../limits.ts';
import type { LogRetention } from '../replication/compaction.ts';
import type { UnitCounts } from '../topology.ts';

/**
 * A server retains a limited number of bytes of applied log entries for lagging peers, and may
 * divide them among its shards by their number of accounts. This fraction is always divided evenly,
 * because a shard with few accounts may be busy too.
 */
const EVEN_PART = 0.2;

interface Replica {
  readonly unit: number;
  readonly machine: { readonly accountCount: number };
}

/**
 * A server retains `logKeepBytes` of applied log entries for lagging peers. Returns the limits for
 * one shard (unit). The bytes are divided evenly, unless the cluster has spare shards, which stay
 * nearly empty until it grows. They are then divided mostly by number of accounts, which shows
 * whether a spare shard is in use.
 */
export function logShareOf(
  logKeepBytes: number,
  unit: number,
  { units, spareUnits = 0 }: UnitCounts,
  replicas: readonly Replica[],
): LogRetention {
  const all = replicas.reduce((sum, { machine }) => sum + machine.accountCount, 0);
  const own = replicas.find((replica) => replica.unit === unit)?.machine.accountCount ?? 0;
  const weight =
    spareUnits === 0 ? 1 : EVEN_PART + ((1 - EVEN_PART) * units * own) / Math.max(1, all);
  const keepBytes = Math.floor((logKeepBytes * weight) / units);
  return {
    keepBytes,
    purgeKeepBytes: Math.floor((LOG_PURGE_KEEP_BYTES * weight) / units),
    neededBytesMax: Math.max(keepBytes * LOG_KEEP_TIMES_MAX, LOG_NEEDED_BYTES_MIN),
  };
}
