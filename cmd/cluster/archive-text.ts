import type { Topology } from '../../client/index.ts';

/**
 * Returns the `status` line about archiving: the time up to which transfers are archived, and how
 * far the servers are in deleting them. Returns no line if nothing is archived.
 */
export function archiveLines(views: readonly Topology[]): string[] {
  const [newest] = views.flatMap(({ archive }) => archive ?? []).sort((a, b) => b.epoch - a.epoch);
  if (!newest?.epoch) return [];
  const busy = views.flatMap(({ serverId, archive, units }) => {
    const held = units.filter(({ hasCopy }) => hasCopy).length;
    const left = archive?.epoch === newest.epoch ? archive.deletingUnitIds.length : held;
    return left === 0 ? [] : `server ${serverId} has done ${held - left} of ${held} units`;
  });
  const progress = busy.length === 0 ? 'deleted' : `being deleted: ${busy.join(', ')}`;
  const time = new Date(newest.timeMs).toISOString();
  return [`horizon: ${time} (epoch ${newest.epoch}); earlier rows are archived, and ${progress}`];
}
