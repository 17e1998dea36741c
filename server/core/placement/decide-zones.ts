import { ZONES_MAX } from '../limits.ts';
import { type FailureDomain, type Topology, votersOfList, type Zone } from '../topology.ts';
import { withArbiter } from './decide-arbiter.ts';
import { type ClusterSituation, type LayoutDecision, refusal, unknownZone } from './decision.ts';
import { Planner } from './planner.ts';
import type { LayoutChange, LayoutRefusal } from './request.ts';
import { hasTarget, revised, withTarget } from './revision.ts';
import { canCommit, countOf } from './risk.ts';

export function addZone(
  { topology }: ClusterSituation,
  change: LayoutChange & { change: 'addZone' },
): LayoutDecision {
  const { zone: name, city, leaderWeight } = change;
  const there = topology.zones.find((zone) => zone.name === name);
  if (there !== undefined)
    return refusal(
      'zone_exists',
      `zone ${name} exists, in ${there.city}; 'evenkeel zone set' changes it`,
    );
  if (topology.zones.length >= ZONES_MAX)
    return refusal(
      'too_many_zones',
      `there are ${ZONES_MAX} zones, which is the maximum; remove one first`,
    );
  const zones = [...topology.zones, { name, city, leaderWeight }];
  return { zones: zones.sort((a, b) => (a.name < b.name ? -1 : 1)) };
}

export function setZone(
  situation: ClusterSituation,
  change: LayoutChange & { change: 'setZone' },
): LayoutDecision {
  const { topology, siteOf, isAvailable } = situation;
  const old = topology.zones.find(({ name }) => name === change.zone);
  if (old === undefined) return unknownZone(topology, change.zone)!;
  const { city = old.city, leaderWeight = old.leaderWeight } = change;
  // Otherwise what was committed in two cities could end up in one.
  const used = city === old.city ? null : inUse(situation, old.name, 'change its city');
  if (used !== null) return used;
  const zones = topology.zones.map((zone) =>
    zone === old ? { ...old, city, leaderWeight } : zone,
  );
  if (leaderWeight === old.leaderWeight) return { zones };
  if (leaderWeight === 0 && !hasLeadingZone(topology, zones))
    return refusal(
      'no_leading_zone',
      'no zone with servers would have a leader weight above 0; raise the weight of another zone first',
    );
  const lists = new Planner(revised(topology, { zones }), siteOf, isAvailable).reordered();
  const placements = (topology.layout?.placements ?? [])
    .filter((placement) => !hasTarget(placement, lists.get(placement.unit)!))
    .map((placement) => withTarget(placement, lists.get(placement.unit)!));
  return { zones, placements };
}

export function removeZone(situation: ClusterSituation, zone: string): LayoutDecision {
  const { topology } = situation;
  const refused = unknownZone(topology, zone) ?? inUse(situation, zone, 'remove the zone');
  if (refused !== null) return refused;
  // A later zone of this name may be elsewhere, so remove the name from the units' zone limits.
  const placements = (topology.layout?.placements ?? [])
    .filter(({ zones }) => zones?.includes(zone))
    .map((placement) => ({
      ...placement,
      zones: placement.zones!.filter((name) => name !== zone),
    }));
  return { zones: topology.zones.filter(({ name }) => name !== zone), placements };
}

/**
 * Decides a change of the commit rule: whether commits must survive the loss of a zone or of a
 * city, optionally with the arbiter (tie-breaker bucket) at `url`.
 */
export function survive(
  situation: ClusterSituation,
  survives: FailureDomain,
  url?: string,
): LayoutDecision {
  const { survives: current = 'zone', arbiter } = situation.topology.layout ?? {};
  const aim = arbiter?.next ?? { survives: current, url: arbiter?.url };
  if (survives === aim.survives && url === aim.url) return {};
  if (arbiter?.next !== undefined)
    return refusal(
      'change_in_flight',
      "the arbiter is still being changed; try again when 'evenkeel survive' shows that the change is done",
    );
  return (
    silentCity(situation, survives) ??
    (survives === 'city' ? secondCityRefusal(situation) : null) ??
    stoppedUnit(situation) ??
    ((url ?? arbiter) === undefined ? { survives } : withArbiter(situation, survives, url))
  );
}

/**
 * Refuses to change the commit rule while no server of some city responds. That city may be
 * partitioned and still running, and under the weaker rule both sides could book.
 */
function silentCity(
  { topology, siteOf, isHeard }: ClusterSituation,
  survives: FailureDomain,
): LayoutRefusal | null {
  const cityOf = ({ id }: { id: number }) => siteOf(id)!.city;
  const heard = topology.servers.filter(({ id }) => isHeard(id)).map(cityOf);
  const silent = topology.servers.map(cityOf).find((city) => !heard.includes(city));
  if (silent === undefined) return null;
  const why = survives === 'zone' ? 'both cities could then book' : 'commits would wait for it';
  return refusal(
    'city_silent',
    `no server in ${silent} answers, and ${why}; bring that city back first`,
  );
}

/**
 * Refuses to change the commit rule if some unit has no responding majority that spans two cities.
 * A unit both adopts and drops the two-city rule by a log entry that must reach two cities.
 */
function stoppedUnit({ topology, siteOf, isHeard }: ClusterSituation): LayoutRefusal | null {
  const stopped = topology.layout?.placements.find(({ servers }) => {
    const voters = votersOfList(servers);
    return countOf('city', voters, siteOf) > 1 && !canCommit(voters, isHeard, siteOf, 'city');
  });
  if (stopped === undefined) return null;
  const silent = stopped.servers.filter((id) => !isHeard(id));
  return refusal(
    'quorum_at_risk',
    `unit ${stopped.unit} can't change its commit rule without a majority in two cities, and server ${silent.join(', ')} does not answer; bring it back, or remove it, first`,
  );
}

function secondCityRefusal({ topology, siteOf }: ClusterSituation): LayoutRefusal | null {
  const all = topology.servers.map(({ id }) => id);
  if (countOf('city', all, siteOf) < 2)
    return refusal(
      'too_few_cities',
      'all servers are in one city; add a zone and a server in another one first',
    );
  const planner = new Planner(revised(topology, { survives: 'city' }), siteOf, () => true);
  const stuck = topology.layout?.placements.find(
    ({ unit }) => !canCommit(planner.safest(unit), () => true, siteOf, 'city'),
  );
  if (stuck === undefined) return null;
  return refusal(
    'too_few_cities',
    `unit ${stuck.unit} can't have replicas in two cities; give it other zones with 'evenkeel unit place' first`,
  );
}

function inUse(
  { topology, siteOf }: ClusterSituation,
  zone: string,
  then: string,
): LayoutRefusal | null {
  const there = topology.servers.filter((server) => server.zone === zone).map(({ id }) => id);
  if (there.length > 0)
    return refusal(
      'zone_in_use',
      `zone ${zone} still has servers: ${there.join(', ')}; remove them, and then ${then}`,
    );
  const staying = topology.layout?.placements.find(({ servers, before = [] }) =>
    [...servers, ...before].some((id) => siteOf(id)?.zone === zone),
  );
  if (staying === undefined) return null;
  return refusal(
    'change_in_flight',
    `a replica of unit ${staying.unit} has not left zone ${zone} yet; try again when 'evenkeel unit list' shows that the move is done`,
  );
}

function hasLeadingZone({ servers }: Topology, zones: readonly Zone[]): boolean {
  return zones.some(
    ({ name, leaderWeight }) => leaderWeight > 0 && servers.some(({ zone }) => zone === name),
  );
}
