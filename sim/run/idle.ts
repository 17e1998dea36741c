import { isAtRest } from '../../server/core/placement/revision.ts';
import { preferredLeader } from '../../server/core/topology.ts';
import { replicasOf, unitNumbers } from '../check/cluster-view.ts';
import type { RunningLoad } from '../load/load.ts';
import { type Host, WALL_START_NS } from '../world/host.ts';
import type { World } from '../world/world.ts';

/** Time before the next scheduled activity that is simulated normally and not skipped. */
const MARGIN_US = 100_000;
/**
 * Step by which the simulation advances while it looks for a moment between heartbeats with no
 * message in flight.
 */
const POLL_US = 1_000;
const POLLS_MAX = 100;

/**
 * Fast-forwards over time in which only heartbeats would happen, at most to `endUs`. Only the wall
 * clocks see the jump, all at the same moment. Does nothing unless the cluster is idle.
 */
export function skipIdle(world: World, load: RunningLoad, endUs: number): void {
  const { scheduler, network } = world;
  for (let polls = 0; polls < POLLS_MAX; polls += 1) {
    if (!isIdle(world, load)) return;
    // Skip only with nothing in flight: a clock reading in a message would arrive stale.
    if (network.inFlight === 0 && !world.hosts.some(({ isBusy }) => isBusy)) {
      scheduler.skipIdle(MARGIN_US, Math.min(endUs, nextDeadlineUs(world)));
      return;
    }
    scheduler.run(scheduler.nowUs + POLL_US);
  }
}

/**
 * Whether no request, write or cross-unit transfer is in progress, and each unit is led by its
 * preferred server (by any, if a server is down).
 */
function isIdle(world: World, load: RunningLoad): boolean {
  if (!load.idle) return false;
  const running = world.members.filter(({ server }) => server !== null);
  const allRun = running.length === world.members.length;
  return (
    running.every(isQuiet) &&
    (world.topology.layout?.placements.every(isAtRest) ?? true) &&
    unitNumbers(world).every((unit) => {
      const replicas = replicasOf(world, unit);
      const mayLead = (id: number) => !allRun || preferredLeader(world.topology, unit) === id;
      return (
        replicas.every(
          (replica) => replica.unit.machine.index === replicas[0]!.unit.machine.index,
        ) && replicas.some((replica) => replica.unit.group.serving && mayLead(replica.server))
      );
    })
  );
}

function isQuiet({ isIdle, isPaused, server }: Host): boolean {
  const { requests, unanswered } = server!.load;
  return (
    isIdle &&
    !isPaused &&
    requests === 0 &&
    unanswered === 0 &&
    server!.health.problem === null &&
    server!.units.every(
      ({ machine, group, books }) =>
        machine.index === group.raft.status().lastIndex &&
        machine.index === books.index() &&
        machine.openCrossings().length === 0,
    )
  );
}

/** Returns the simulated time at which the next pending transfer expires, or Infinity. */
function nextDeadlineUs(world: World): number {
  let nextUs = Number.POSITIVE_INFINITY;
  for (const { server } of world.hosts) {
    for (const { machine } of server?.units ?? []) {
      if (machine.nextDeadline === null) continue;
      nextUs = Math.min(nextUs, Number((machine.nextDeadline - WALL_START_NS) / 1_000n));
    }
  }
  return nextUs;
}
