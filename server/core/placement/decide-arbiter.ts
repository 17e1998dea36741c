import type { ServerId } from '../../../consensus/types.ts';
import {
  type ArbiterSetting,
  type FailureDomain,
  generationOf,
  holdersOf,
  isRemote,
  type Topology,
  zoneOfServer,
} from '../topology.ts';
import { type ClusterSituation, type LayoutDecision, refusal } from './decision.ts';
import type { LayoutRefusal } from './request.ts';
import type { LayoutRevision } from './revision.ts';
import { countOf } from './risk.ts';

/**
 * Lists the servers outside `city`. With a tie-breaker (arbiter) between two cities, there is at
 * most one outside the primary city.
 */
export function farServersOf(topology: Topology, city: string): ServerId[] {
  return topology.servers
    .map(({ id }) => id)
    .filter((id) => zoneOfServer(topology, id)!.city !== city);
}

/**
 * Plans an operator's request to add, replace or remove (no `url`) the arbiter, the S3 bucket that
 * acts as tie-breaker between two cities. `survives` is the failure that commits are to survive
 * afterwards. If there is an arbiter already, the change is only recorded as pending, because all
 * Raft groups must first fence the old one off.
 */
export function withArbiter(
  situation: ClusterSituation,
  survives: FailureDomain,
  url?: string,
): LayoutDecision {
  const current = situation.topology.layout?.arbiter;
  const city = url === undefined ? current!.city : primaryCity(situation);
  if (typeof city !== 'string') return city;
  if (current !== undefined)
    return { arbiter: { ...current, next: { survives, ...(url !== undefined && { url }) } } };
  const generation = generationOf(situation.waiver ?? 0) + 1;
  return { survives, arbiter: { url: url!, city, generation } };
}

/**
 * Returns the metadata change that completes the pending removal or replacement of the tie-breaker
 * between two cities (arbiter). Its configurations are numbered by `generation`, from which fencing
 * tokens are derived. A replacement gets generation + 2, because generation + 1 was used to fence
 * off the old one.
 */
export function afterLeaving({ city, generation, next }: ArbiterSetting): LayoutRevision {
  const { survives, url } = next!;
  return {
    survives,
    arbiter: url === undefined ? null : { url, city, generation: generation + 2 },
  };
}

/**
 * Returns the primary city, which an arbiter (tie-breaker) would let commit without the other, or a
 * refusal if the topology doesn't suit an arbiter.
 */
function primaryCity({ topology, siteOf }: ClusterSituation): string | LayoutRefusal {
  const all = topology.servers.map(({ id }) => id);
  const [far, ...others] = all.filter((id) => isRemote(topology, id));
  const near = all.filter((id) => id !== far);
  if (far === undefined || others.length > 0 || countOf('city', near, siteOf) > 1)
    return refusal(
      'arbiter_topology',
      'an arbiter needs two cities. The second city must have exactly one server, in a zone of leader weight 0, because with more servers none would have every commit; remove servers or change weights first',
    );
  const { city } = siteOf(near[0]!)!;
  if (countOf('zone', near, siteOf) < 2)
    return refusal(
      'arbiter_topology',
      `${city} has servers in one zone only, and could not commit alone; add a server in another zone there first`,
    );
  for (let unit = 1; unit <= topology.units; unit += 1) {
    if (holdersOf(topology, unit).includes(far)) continue;
    return refusal(
      'arbiter_topology',
      `server ${far} has no replica of unit ${unit}, and could not be promoted; run 'evenkeel survive city' without an arbiter first, and wait for the replicas`,
    );
  }
  return city;
}
