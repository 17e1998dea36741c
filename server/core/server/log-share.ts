import { LOG_KEEP_TIMES_MAX, LOG_NEEDED_BYTES_MIN, LOG_PURGE_KEEP_BYTES } from '../limits.ts';
import type { LogRetention } from '../replication/compaction.ts';
import type { UnitCounts } from '../topology.ts';

/**
 * Fraction of the log's retention that is always split evenly among units, because a unit with few
 * accounts may be busy too.
 */
const EVEN_PART = 0.2;

interface Replica {
  readonly unit: number;
  readonly machine: { readonly accountCount: number };
}

/**
 * Returns a unit's share of the bytes that a server's log retains. The split is even, unless the
 * cluster keeps nearly empty (spare) units for growth. It is then weighted by the number of
 * accounts, which shows whether a spare unit is in use.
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
