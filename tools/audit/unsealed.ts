import type { ExportedLogs } from '../../server/audit/export/cluster-logs.ts';
import { newestEpoch, sealAt } from '../../server/audit/export/period.ts';

/**
 * Returns a warning that counts, by unit, the transfers booked after the newest signed balance
 * snapshot (seal), which no audit export can include yet. Returns null if there are none.
 */
export function unsealedWarning(logs: ExportedLogs): string | null {
  const epoch = newestEpoch(logs);
  const left = logs.units.flatMap(({ unit, store, transfersAfter }) => {
    const count = transfersAfter(sealAt(store, epoch).cursor.row);
    return count === 0 ? [] : `${count} in unit ${unit}`;
  });
  if (left.length === 0) return null;
  return `records after the last seal are not in the bundle: ${left.join(', ')}. Start the cluster again and stop it with Ctrl-C, which seals them`;
}
