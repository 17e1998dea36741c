import { placementOf, slotOwners } from '../../server/core/topology.ts';
import { clusterOf } from '../plan/cluster.ts';
import type { RunPlan } from '../plan/plan.ts';
import { type Checker, checkResult } from './checker.ts';

/**
 * Returns the additional checks for a plan with spare units (nearly empty shards reserved for
 * growth).
 */
export function spareCheckers(plan: RunPlan): Checker[] {
  if (plan.spareUnits === undefined) return [];
  const grows = plan.drill === 'grow' && plan.units - plan.spareUnits === 1;
  return [sameSlots(plan), ...(grows ? [grown(plan)] : [])];
}

/**
 * Checks that the map from hash slots to units is still the initial one in every replica of the
 * cluster's metadata and of each unit, despite restarts, repairs and failovers.
 */
function sameSlots({ units, spareUnits }: RunPlan): Checker {
  const founded = slotOwners(units, spareUnits).join();
  return {
    name: 'slots as founded',
    check({ world }) {
      const maps = world.members.flatMap(({ id, server }) =>
        server === null
          ? []
          : [
              { where: `the registry of server ${id}`, slots: server.registry.slotOwners },
              ...server.units.map(({ unit, books }) => ({
                where: `unit ${unit} of server ${id}`,
                slots: books.load().slots,
              })),
            ],
      );
      const others = maps.filter(({ slots }) => slots?.join() !== founded);
      return checkResult(
        this.name,
        maps.length,
        others.map(({ where }) => `${where} has another map`),
      );
    },
  };
}

/**
 * Checks that the cluster grew without moving existing data, by giving its nearly empty unit 2 to
 * the new servers: no added server has ever had unit 1, and the two units share no server.
 */
function grown(plan: RunPlan): Checker {
  const founders = clusterOf(plan).servers.map(({ id }) => id);
  return {
    name: 'grown by a spare unit',
    check({ world }) {
      const joined = world.members.filter(({ id }) => !founders.includes(id));
      const wrong = joined
        .filter((host) => host.books.has(1) || host.readLog().unit(1).copy === 'deleted')
        .map(({ id }) => `unit 1 was copied to server ${id}`);
      const [first, second] = [1, 2].map((unit) => placementOf(world.topology, unit)?.servers);
      if (!first || !second || second.some((id) => first.includes(id)))
        wrong.push('units 1 and 2 share a server');
      return checkResult(this.name, joined.length, wrong);
    },
  };
}
