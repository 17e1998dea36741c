import type { ServerId } from '../../../consensus/types.ts';
import { type Topology, zoneOfServer } from '../topology.ts';
import { best } from './best.ts';
import type { Situation } from './decision.ts';

export const KEEPERS = 2;

/**
 * Chooses the two servers that hold every unit. They stand in different zones, within the limits of
 * all units, and in different cities if that can be. A keeper stays one for as long as it can, so a
 * server in another city is not passed over for being unwell just now. There are fewer than two only
 * if no others would do.
 */
export function chooseKeepers(
  topology: Topology,
  { isHeard, isAvailable }: Pick<Situation, 'isHeard' | 'isAvailable'>,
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
        Number(!isHeard(id)),
        Number(zoneOfServer(topology, id)!.city === taken?.city),
        Number(!isAvailable(id)),
      ],
    );
    if (next === undefined) break;
    chosen.push(next.id);
  }
  return chosen.sort((a, b) => a - b);
}
