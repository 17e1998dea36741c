import type { ClusterHorizon } from '../horizon.ts';

/** A horizon of two units that keeps nothing. */
export function horizonAt(epoch: number, timeMs: number): ClusterHorizon {
  const time = `${BigInt(timeMs) * 1_000_000n}`;
  const hash = epoch.toString(16).padStart(64, '0');
  const units = [1, 2].map(() => ({ row: time, root: hash }));
  return { epoch, time, idsFromMs: 1, idsToMs: timeMs - 1, rules: [], units, baseHash: hash };
}
