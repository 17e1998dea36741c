import type { ServerId } from '../../../consensus/types.ts';
import { type Topology, zoneOfServer } from '../topology.ts';
import { best } from './best.ts';

export const KEEPERS = 2;

/**
 * Chooses the two servers that hold every unit. They stand in different zones, within the limits of
 * all units, and in different cities if that can be. A keeper stays one for as long as it can. There
 * are fewer than two only if no others would do.
 */
export function chooseKeepers(
  topology: Topology,
  isAvailable: (server: ServerId) => boolean,
): ServerId[] {
  const { keepers: present = [], placements = [] } = topology.layout ?? {};
  const allowed = topology.servers.filter(({ zone }) =>
    placements.every(({ zones }) => zones?.includes(zone) !== false),
  );
  const chosen: ServerId[] = [];
  while (chosen.length < KEEPERS) {
    const taken = zoneOfServer(topology, chosen[0] ?? 0);
    const next = best(
      allowed.filter(({ zone }) => zone !== taken?.name),
      ({ id }) => [
        Number(!present.includes(id)),
        Number(!isAvailable(id)),
        Number(zoneOfServer(topology, id)!.city === taken?.city),
      ],
    );
    if (next === undefined) break;
    chosen.push(next.id);
  }
  return chosen.sort((a, b) => a - b);
}
