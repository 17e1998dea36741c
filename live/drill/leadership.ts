import type { Topology } from '../../client/index.ts';
import type { PlacementTopology } from '../../server/core/topology.ts';
import type { SafetyWatch } from '../../sim/check/index.ts';
import type { TargetCluster } from '../../sim/plan/targets.ts';
import type { ServerViews } from '../checks/views.ts';

/**
 * Returns which server currently leads which unit, in the form that the simulator uses to resolve a
 * fault's target, such as "the leader of unit 1".
 */
export function leadershipOf(topology: PlacementTopology, views: ServerViews): TargetCluster {
  return {
    topology,
    hosts: topology.servers.map(({ id, zone }) => {
      const view = views.all.find(({ serverId }) => serverId === id);
      if (view === undefined) return { id, zone, server: null };
      const serving = (unit: number) => ({ serving: views.leaderOf(unit) === id });
      const units = view.units.map(({ id: unit }) => ({ unit, group: serving(unit) }));
      const leadsRegistry = view.registryLeaderServerId === id;
      return { id, zone, server: { registry: { group: { serving: leadsRegistry } }, units } };
    }),
  };
}

/**
 * Feeds a server's reported roles, terms and commit indexes to `watch`, which detects violations of
 * Raft's invariants.
 */
export function watchView(
  watch: SafetyWatch,
  { serverId, units }: Topology,
  process: number,
): void {
  for (const { id: unit, role, term, commitIndex: commit, hasCopy } of units) {
    if (!hasCopy) continue;
    watch.checkMonotonic(serverId, unit, { process, term, commit });
    if (role === 'leader') watch.leads(unit, term, serverId);
  }
}
