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
  bytes: number,
  unit: number,
  { units, spareUnits = 0 }: UnitCounts,
  replicas: readonly Replica[],
): number {
  if (spareUnits === 0) return Math.floor(bytes / units);
  const all = replicas.reduce((sum, { machine }) => sum + machine.accountCount, 0);
  const own = replicas.find((replica) => replica.unit === unit)?.machine.accountCount ?? 0;
  return Math.floor(bytes * (EVEN_PART / units + ((1 - EVEN_PART) * own) / Math.max(1, all)));
}
