import { EvenkeelError } from '../../server/core/error.ts';
import { MEMBERS_STEP_MS } from '../../server/core/limits.ts';
import { isFullyPlaced } from '../check/members.ts';
import { leadersArePreferred } from '../check/settle.ts';
import { AdminOps } from '../plan/apply/admin-ops.ts';
import type { AdminOp } from '../plan/faults.ts';
import type { TopologySpec } from '../world/topologies.ts';
import type { World } from '../world/world.ts';

const START_MS_MAX = 60_000;
/**
 * Simulated time between two polls of a condition. A poll costs more than most simulation events.
 */
const POLL_MS = 10;

/**
 * Runs a newly started cluster until every unit has its replicas on the assigned servers, and is
 * led by its preferred one. If they are given, first sets the rule that commits need two cities,
 * and the external tie-breaker between them (arbiter).
 */
export function runUntilPlaced(world: World, survives?: 'city', arbiter?: true): void {
  const { copies = Number.POSITIVE_INFINITY, servers, zones } = world.topology;
  // With fewer than 3 zones, the units stay on all servers.
  if (copies < servers.length && zones.length >= 3)
    until(world, 'all units spread', () => world.topology.layout !== undefined);
  if (survives !== undefined) {
    new AdminOps(world, 'founding').issue(
      { kind: 'survive', survives, ...(arbiter && { arbiter }) },
      { isWanted: () => true, accepted: () => {} },
    );
    until(world, 'the commit rule accepted', () => world.topology.layout?.survives === survives);
    // The registry starts the replica moves that the rule needs at its next step.
    world.scheduler.runMs(2 * MEMBERS_STEP_MS);
    world.followRegistry();
  }
  if (arbiter)
    until(world, "the arbiter's first record", () => world.bucket.newest?.says === 'both');
  const isPlaced = () => world.topology.layout === undefined || isFullyPlaced(world);
  until(world, 'leaders in preferred zones', () => isPlaced() && leadersArePreferred(world));
}

/**
 * Gives a new cluster, whose units are on all servers, the replica placements of `layout`, to
 * mirror a real cluster. Returns once the moves are ordered.
 */
export function applyLayout(
  world: World,
  layout: NonNullable<TopologySpec['layout']>,
  copies: number,
): void {
  runUntilPlaced(world);
  const before = world.topology.servers.map(({ id }) => id);
  const placements = layout.placements.map((placement) => ({ ...placement, before }));
  until(world, 'all units placed', () => {
    if (world.topology.layout !== undefined) return true;
    for (const { server } of world.hosts)
      server?.registry.revise({ ...layout, placements, copies });
    return false;
  });
}

/**
 * Rebalances a settled cluster so that no server is a full replica (holds all units), and waits
 * until the moves are done.
 */
export function dropFullReplica(world: World): void {
  const orders = new AdminOps(world, 'dropping');
  const issue = (order: AdminOp): void => {
    let isTaken = false;
    const taken = (): void => {
      isTaken = true;
    };
    orders.issue(order, { isWanted: () => true, accepted: taken });
    until(world, `the command '${order.kind}' accepted`, () => isTaken);
  };
  for (const server of world.topology.layout?.keepers ?? []) issue({ kind: 'keeper', server });
  issue({ kind: 'balance' });
  runUntilPlaced(world);
}

function until(world: World, what: string, isDone: () => boolean): void {
  const { scheduler } = world;
  while (!isDone()) {
    if (scheduler.nowUs >= START_MS_MAX * 1_000)
      throw new EvenkeelError(
        'unavailable',
        `the simulated cluster was not ready within ${START_MS_MAX / 1_000} s, before any fault (waiting for: ${what}); the timeouts under 'consensus' must be well above the round-trip times, and well below a minute`,
      );
    scheduler.runMs(POLL_MS);
    world.followRegistry();
  }
}
