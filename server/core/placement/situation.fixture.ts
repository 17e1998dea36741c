import type { ServerId } from '../../../consensus/types.ts';
import { sitesOf, type Topology } from '../topology.ts';
import { decide } from './decide.ts';
import { type ClusterSituation, isLayoutRefusal } from './decision.ts';
import type { LayoutChange } from './request.ts';
import { afterMove, revised } from './revision.ts';

/** Servers are numbered from 1 in this order. A zone's letters name its city, and hz leads. */
export function topologyOf(zonesOfServers: readonly string[], units = 8): Topology {
  const zones = [...new Set(zonesOfServers)].sort().map((name) => {
    const city = name.replace(/\d/, '');
    return { name, city, leaderWeight: Number(city === 'hz') };
  });
  const servers = zonesOfServers.map((zone, i) => ({ id: i + 1, zone }));
  return { zones, servers, ledgers: [], units };
}

export function situationOf(
  topology: Topology,
  silent: readonly ServerId[] = [],
  full: readonly ServerId[] = [],
): ClusterSituation {
  const isHeard = (id: ServerId) => !silent.includes(id);
  const isAvailable = (id: ServerId) => isHeard(id) && !full.includes(id);
  return { topology, siteOf: sitesOf(topology), isHeard, isAvailable };
}

/** Throws if the change is refused. */
export function decided(topology: Topology, change: LayoutChange): Topology {
  const decision = decide(situationOf(topology), change);
  if (isLayoutRefusal(decision)) throw new Error(decision.message);
  return revised(topology, decision);
}

/** All moves that were begun are done. */
export function arrived(topology: Topology): Topology {
  return revised(topology, { placements: topology.layout!.placements.map(afterMove) });
}

export function balanced(topology: Topology, copies = 3): Topology {
  return arrived(decided(topology, { change: 'balance', copies }));
}
