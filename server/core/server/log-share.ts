import { LOG_KEEP_TIMES_MAX, LOG_NEEDED_BYTES_MIN, LOG_PURGE_KEEP_BYTES } from '../limits.ts';
import type { KeptSizes } from '../replication/compaction.ts';
import type { UnitCounts } from '../topology.ts';

/** This part is shared evenly in any case, since a unit with few accounts may be busy too. */
const EVEN_PART = 0.2;

interface Replica {
  readonly unit: number;
  readonly machine: { readonly accountCount: number };
}

/**
 * Gives a unit's part of the bytes that a server's log keeps. Nothing says whether a spare unit is in
 * use, so where there are any, the server's replicas share by their numbers of accounts.
 */
export function logShareOf(
  logKeepBytes: number,
  unit: number,
  { units, spareUnits = 0 }: UnitCounts,
  replicas: readonly Replica[],
): KeptSizes {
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
