import type { Topology } from '../../client/index.ts';

/** Tells the horizon, and how far each server has come with deleting. There is no line without one. */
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
