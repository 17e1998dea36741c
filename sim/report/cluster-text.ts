import { clusterOf, initialTopology } from '../plan/cluster.ts';
import type { RunPlan } from '../plan/plan.ts';
import { DEFAULT_TIMEOUTS, pairsOfZones, roundTripOf } from '../world/topologies.ts';

/**
 * Returns the label and value of each fact about a plan's cluster, for the text and HTML reports.
 * Values that are only assumed are marked.
 */
export function clusterFacts(plan: RunPlan): [string, string][] {
  const { zones, roundTrips, consensus } = clusterOf(plan);
  const { candidacyCityMs: near, candidacyRemoteMs: far } = consensus ?? DEFAULT_TIMEOUTS;
  const trips = pairsOfZones(zones).map(([a, b]) => {
    const { ms, isAssumed } = roundTripOf(roundTrips, a, b);
    return `${a.name}:${b.name} ${ms} ms${isAssumed ? ' (assumed)' : ''}`;
  });
  const placed = initialTopology(plan).layout?.placements.map(
    ({ unit, servers }) => `unit ${unit} on ${servers.join(', ')}`,
  );
  return [
    ['zones', zones.map(({ name, city }) => `${name} in ${city}`).join(', ')],
    ['round trips', trips.join(', ') || 'none'],
    ['replicas', placed?.join('; ') || 'on all servers'],
    ['commit rule', `survive ${plan.survives ?? 'zone'}${plan.arbiter ? ', with an arbiter' : ''}`],
    [
      'election timeouts',
      `${near.min} to ${near.max} ms, remote ${far.min} to ${far.max} ms${consensus ? '' : ' (assumed)'}`,
    ],
  ];
}
