import { preferredLeader } from '../../server/core/topology.ts';
import type { Host } from '../world/host.ts';
import type { World } from '../world/world.ts';
import type { CheckedRun, Finding } from './checker.ts';
import { replicasOf, unitNumbers } from './cluster-view.ts';
import { findMisplaced, isFullyPlaced } from './members.ts';

export const LIVENESS = 'alive after heal';

const SECOND_US = 1_000_000;
/** Simulated time between two polls of a condition. A poll costs more than a simulation event. */
const POLL_US = 10_000;
/**
 * Time allowed for outstanding requests to finish after the last fault has ended. It covers the
 * clients' whole retry window, so that this bound cuts no request short.
 */
export const ANSWERED_SECONDS = 60;
/**
 * Time allowed for all servers to run again. It includes the supervisor's restart delay, and a
 * membership change of every Raft group for each replaced server.
 */
const RUNNING_SECONDS = 20;
export const LED_SECONDS = 10;
export const SETTLED_SECONDS = 60;
const RULES_SECONDS = 10;
/**
 * Time allowed for pending transfers to expire, on top of their timeout. Expiry can be late,
 * because a clock may have run ahead and a unit's time never goes back.
 */
const EXPIRY_SECONDS = 30;
/**
 * Base time allowed for leadership to return to the preferred servers. Each server hands over one
 * unit every 0.5 s, and first waits until the peer is stable.
 */
export const HOME_SECONDS = 20;
export const HOME_SECONDS_A_UNIT = 0.5;

export interface SettleResult {
  readonly findings: readonly Finding[];
  readonly checked: number;
}

/** A condition that the cluster must reach within `seconds` of simulated time. */
interface Goal {
  readonly what: string;
  readonly seconds: number;
  readonly done: () => boolean;
  /** Describes what is still wrong if the condition is not reached in time. */
  readonly explain?: () => string | null;
}

/**
 * Checks liveness: runs the cluster, after its load and faults have ended, until it has fully
 * recovered. Returns a finding for each condition that was not reached within its time limit.
 */
export function runToRecovery({ world, load, balances }: CheckedRun): SettleResult {
  const homeSeconds = HOME_SECONDS + HOME_SECONDS_A_UNIT * world.topology.units;
  const expirySeconds = EXPIRY_SECONDS + load.requests.longestTimeoutSeconds;
  const goals: readonly Goal[] = [
    { what: 'all servers run', seconds: RUNNING_SECONDS, done: () => allRun(world) },
    { what: 'all units led', seconds: LED_SECONDS, done: () => allLed(world) },
    {
      what: 'all units by the newest rules',
      seconds: RULES_SECONDS,
      done: () => allUpgraded(world),
    },
    { what: 'all requests answered', seconds: ANSWERED_SECONDS, done: () => load.idle },
    { what: 'a trial balance', seconds: ANSWERED_SECONDS, done: () => balances.ended },
    { what: 'nothing held any more', seconds: SETTLED_SECONDS, done: () => noneInMemory(world) },
    {
      what: 'all members in their places',
      seconds: SETTLED_SECONDS,
      done: () => allRun(world) && isFullyPlaced(world),
      explain: () => findMisplaced(world),
    },
    { what: 'all books repaired', seconds: SETTLED_SECONDS, done: () => allIntact(world) },
    { what: 'all leaders home', seconds: homeSeconds, done: () => leadersArePreferred(world) },
    { what: 'all expired that was pending', seconds: expirySeconds, done: () => allExpired(world) },
    { what: 'all books equal', seconds: SETTLED_SECONDS, done: () => converged(world) },
    {
      // A change that its operator has given up on may still take effect late.
      what: 'all at rest together',
      seconds: SETTLED_SECONDS,
      done: () => allRun(world) && isFullyPlaced(world) && converged(world),
      explain: () => findMisplaced(world),
    },
    ...(world.backup.requestedUs.size > 0 ? [allArchived(world)] : []),
    ...(load.notes.share > 0 ? [erasuresDone(world)] : []),
    // Corruption of free pages is detected only when they are written.
    {
      what: 'all books still sound',
      seconds: SETTLED_SECONDS,
      done: () => allIntact(world) && converged(world),
    },
  ];
  world.followRegistry();
  return { findings: goals.flatMap((goal) => waitFor(world, goal)), checked: goals.length };
}

function allIntact({ members }: World): boolean {
  return members.every(({ books }) => [...books.values()].every(({ isIntact }) => isIntact));
}

/**
 * Returns the condition that each replica has applied the latest command to archive old transfers,
 * and has deleted them.
 */
function allArchived(world: World): Goal {
  const isDone = ({ server, books }: Host) =>
    server?.units.every(
      ({ unit, machine }) =>
        machine.horizon?.epoch === server.registry.horizon?.epoch && !books.get(unit)!.isArchiving,
    );
  const done = () => world.members.every(isDone) && isFullyPlaced(world) && converged(world);
  return { what: 'all deleted that is archived', seconds: SETTLED_SECONDS, done };
}

/**
 * Returns the condition that each server reports no erased remittance information (note) left in
 * its files.
 */
function erasuresDone(world: World): Goal {
  const isDone = () => world.members.every(({ server }) => server?.erasuresPending === 0);
  const done = () => isDone() && isFullyPlaced(world) && converged(world);
  return { what: 'all erasures done', seconds: SETTLED_SECONDS, done };
}

/**
 * Kills a leader's whole zone while the cluster is idle, and returns a finding unless all units get
 * a leader again. Idleness matters, because no unrelated disk sync then helps the election. A zone
 * is spared if commits need two cities and would have only one without it.
 */
export function loseIdleLeader(world: World): readonly Finding[] {
  const zone = world.hosts.find(
    (host) =>
      host.server?.units.some((unit) => unit.group.serving) && !isSecondCity(world, host.zone),
  )?.zone;
  if (zone === undefined || world.successor !== null) return [];
  for (const host of world.hosts) if (host.zone === zone && host.isRunning) world.kill(host.id);
  const what = `all units led without zone ${zone}`;
  return waitFor(world, { what, seconds: LED_SECONDS, done: () => allLed(world) });
}

function isSecondCity(world: World, zone: string): boolean {
  return unitNumbers(world).some((unit) => {
    const { voters, inTwoCities } = replicasOf(world, unit)[0]!.unit.group.raft.membership;
    const left = voters.map((id) => world.host(id).zone).filter((other) => other !== zone);
    return inTwoCities === true && new Set(left.map((other) => world.cityOf(other))).size < 2;
  });
}

/**
 * Runs the simulation until the goal is reached or its time is up. Returns a finding in the second
 * case.
 */
function waitFor(world: World, { what, seconds, done, explain }: Goal): Finding[] {
  const { scheduler } = world;
  const endUs = scheduler.nowUs + seconds * SECOND_US;
  while (!done() && scheduler.nowUs < endUs) {
    scheduler.run(Math.min(endUs, scheduler.nowUs + POLL_US));
    world.followRegistry();
  }
  if (done()) return [];
  const text = [`not within ${seconds} s: ${what}`, explain?.()].filter(Boolean).join(': ');
  return [{ check: LIVENESS, text }];
}

/**
 * Whether no server still holds a request in memory. Requests that nobody waits for must not leak.
 */
function noneInMemory({ hosts }: World): boolean {
  return hosts.every(({ server }) => {
    if (server === null) return true;
    const { requests, bytes, unanswered } = server.load;
    return requests === 0 && bytes === 0 && unanswered === 0;
  });
}

/** Whether each unit is led by its preferred server, and by no other. */
export function leadersArePreferred(world: World): boolean {
  return unitNumbers(world).every((unit) =>
    replicasOf(world, unit).every(
      (replica) =>
        replica.unit.group.serving === (preferredLeader(world.topology, unit) === replica.server),
    ),
  );
}

/**
 * Whether no pending transfer with a timeout is left. A leader that forgets to expire one keeps a
 * customer's money reserved.
 */
function allExpired(world: World): boolean {
  return unitNumbers(world).every((unit) =>
    replicasOf(world, unit).every((replica) => replica.unit.machine.nextDeadline === null),
  );
}

/**
 * Whether the replicas of each unit have all applied the same entries and written them to SQLite,
 * their logs have no others, and no cross-unit transfer is in flight.
 */
export function converged(world: World): boolean {
  return unitNumbers(world).every((unit) => {
    const all = replicasOf(world, unit);
    return all.every(
      ({ unit: { machine, books, group } }) =>
        machine.index === all[0]!.unit.machine.index &&
        // After a restart of all servers, their indexes are equal even before any knows what is
        // committed.
        group.raft.status().lastIndex === machine.index &&
        books.index() === machine.index &&
        machine.openCrossings().length === 0,
    );
  });
}

function allRun({ members, topology }: World): boolean {
  return (
    members.length === topology.servers.length && members.every(({ server }) => server !== null)
  );
}

/**
 * Whether each unit has switched to the newest version of the state machine's behaviour that all
 * servers support, as it must after a rolling upgrade.
 */
function allUpgraded(world: World): boolean {
  const supported = Math.min(...world.members.map(({ release }) => release.ruleVersion));
  return unitNumbers(world).every((unit) =>
    replicasOf(world, unit).some((replica) => replica.unit.machine.ruleVersion >= supported),
  );
}

function allLed(world: World): boolean {
  return unitNumbers(world).every((unit) =>
    replicasOf(world, unit).some((replica) => replica.unit.group.serving),
  );
}
