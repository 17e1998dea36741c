import type { LayoutPlan, Topology, UnitMove } from '../../client/index.ts';
import { table } from '../../tools/terminal/show.ts';

/** Shows a plan with a row for each unit that changes. */
export function planText(
  { moves, keepers }: LayoutPlan,
  { servers }: Pick<Topology, 'servers'>,
): string {
  const named = (ids: readonly number[]) =>
    ids.map((id) => `${id}:${servers.find((one) => one.id === id)?.zone ?? 'removed'}`).join(' ');
  const rows = moves.map((move) => [
    `${move.unitId}`,
    move.fromServerIds.length === 0 ? 'all servers' : named(move.fromServerIds),
    named(move.toServerIds),
    changeText(move),
  ]);
  const keep = keepers.length === 1 ? 'keeps' : 'keep';
  const kept = keepers.length === 0 ? [] : [`${serversText(keepers)} ${keep} every unit`];
  return [table([['unit', 'from', 'to (the first leads)', 'change'], ...rows]), ...kept].join('\n');
}

export function serversText(ids: readonly number[]): string {
  return `server${ids.length === 1 ? '' : 's'} ${ids.join(' and ')}`;
}

function changeText({ fromServerIds: from, toServerIds: to }: UnitMove): string {
  if (from.length === 0) return 'is assigned to these servers; no data moves';
  const coming = to.filter((id) => !from.includes(id));
  const going = from.filter((id) => !to.includes(id));
  const changes = [
    ...(coming.length > 0 ? [`comes to ${coming.join(', ')}`] : []),
    ...(going.length > 0 ? [`leaves ${going.join(', ')}`] : []),
    ...(from[0] === to[0] ? [] : [`${to[0]} leads`]),
  ];
  return changes.join('; ') || 'another order';
}
