import { preferredLeader } from '../../server/core/topology.ts';
import type { Host } from '../world/host.ts';
import type { World } from '../world/world.ts';
import type { CheckedRun, Finding } from './checker.ts';
import { membersAreThere, misplaced } from './members.ts';
import { copiesOf, unitNumbers } from './unit-copies.ts';

export const LIVENESS = 'alive after heal';

const SECOND_US = 1_000_000;
/** Conditions are looked at only so often, since a look costs more than an event. */
const LOOK_US = 10_000;
/**
 * Requests get longer than their own patience after all faults have ended, so that none is given up
 * for the bound's sake.
 */
const ANSWERED_SECONDS = 60;
/**
 * The supervisor's pause is part of this time, and each replaced server is a change of all groups.
 */
const RUNNING_SECONDS = 20;
const LED_SECONDS = 10;
const SETTLED_SECONDS = 60;
const RULES_SECONDS = 10;
/**
 * A clock may have been ahead, and a unit's time never goes back, so a pending transfer may expire
 * later than after its time-out.
 */
const ENDED_SECONDS = 30;
/** One leader a server goes home every half second, and each first waits for a steady peer. */
const HOME_SECONDS = 20;
const HOME_SECONDS_A_UNIT = 0.5;

export interface Settled {
  readonly findings: readonly Finding[];
  readonly made: number;
}

interface Step {
  readonly what: string;
  readonly seconds: number;
  readonly done: () => boolean;
  /** Says what is amiss if the step is not done in time. */
  readonly amiss?: () => string | null;
}

/**
 * Runs a world whose load has stopped and whose faults have all ended until everything is as it
 * should be. Findings name what was not within its bound.
 */
export function settle({ world, load, balances }: CheckedRun): Settled {
  const homeSeconds = HOME_SECONDS + HOME_SECONDS_A_UNIT * world.topology.units;
  const endedSeconds = ENDED_SECONDS + load.requests.longestTimeoutSeconds;
  const steps: readonly Step[] = [
    { what: 'all servers run', seconds: RUNNING_SECONDS, done: () => allRun(world) },
    { what: 'all units led', seconds: LED_SECONDS, done: () => allLed(world) },
    { what: 'all units by the newest rules', seconds: RULES_SECONDS, done: () => allRaised(world) },
    { what: 'all requests answered', seconds: ANSWERED_SECONDS, done: () => load.idle },
    { what: 'a trial balance', seconds: ANSWERED_SECONDS, done: () => balances.ended },
    { what: 'nothing held any more', seconds: SETTLED_SECONDS, done: () => nothingHeld(world) },
    {
      what: 'all members in their places',
      seconds: SETTLED_SECONDS,
      done: () => allRun(world) && membersAreThere(world),
      amiss: () => misplaced(world),
    },
    { what: 'all books repaired', seconds: SETTLED_SECONDS, done: () => allSound(world) },
    { what: 'all leaders home', seconds: homeSeconds, done: () => leadersAreHome(world) },
    { what: 'all expired that was pending', seconds: endedSeconds, done: () => allEnded(world) },
    { what: 'all books equal', seconds: SETTLED_SECONDS, done: () => settled(world) },
    {
      // A change whose operator has given up may come true late.
      what: 'all at rest together',
      seconds: SETTLED_SECONDS,
      done: () => allRun(world) && membersAreThere(world) && settled(world),
      amiss: () => misplaced(world),
    },
    ...(world.backup.askedUs.size > 0 ? [allArchived(world)] : []),
    ...(load.notes.share > 0 ? [erasuresDone(world)] : []),
    // Damage to free pages shows only when they are written.
    {
      what: 'all books still sound',
      seconds: SETTLED_SECONDS,
      done: () => allSound(world) && settled(world),
    },
  ];
  world.followRegistry();
  return { findings: steps.flatMap((step) => take(world, step)), made: steps.length };
}

function allSound({ members }: World): boolean {
  return members.every(({ books }) => [...books.values()].every(({ isSound }) => isSound));
}

/** Each replica has the registry's horizon, and has deleted what lies behind it. */
function allArchived(world: World): Step {
  const isDone = ({ server, books }: Host) =>
    server?.units.every(
      ({ unit, machine }) =>
        machine.horizon?.epoch === server.registry.horizon?.epoch && !books.get(unit)!.isArchiving,
    );
  const done = () => world.members.every(isDone) && membersAreThere(world) && settled(world);
  return { what: 'all deleted that is archived', seconds: SETTLED_SECONDS, done };
}

/** Each server's metric says that its files have no erased note. */
function erasuresDone(world: World): Step {
  const isDone = () => world.members.every(({ server }) => server?.erasuresPending === 0);
  const done = () => isDone() && membersAreThere(world) && settled(world);
  return { what: 'all erasures done', seconds: SETTLED_SECONDS, done };
}

/**
 * The zone of a server that leads is lost while nothing else is under way, so that no other sync
 * helps those who take over. A zone is spared if it is a unit's second city and commits need that.
 */
export function loseIdleLeader(world: World): readonly Finding[] {
  const zone = world.hosts.find(
    (host) =>
      host.server?.units.some((unit) => unit.group.serving) && !isSecondCity(world, host.zone),
  )?.zone;
  if (zone === undefined || world.successor !== null) return [];
  for (const host of world.hosts) if (host.zone === zone && host.isRunning) world.kill(host.id);
  const what = `all units led without zone ${zone}`;
  return take(world, { what, seconds: LED_SECONDS, done: () => allLed(world) });
}

function isSecondCity(world: World, zone: string): boolean {
  return unitNumbers(world).some((unit) => {
    const { voters, inTwoCities } = copiesOf(world, unit)[0]!.unit.group.raft.membership;
    const left = voters.map((id) => world.host(id).zone).filter((other) => other !== zone);
    return inTwoCities === true && new Set(left.map((other) => world.cityOf(other))).size < 2;
  });
}

function take(world: World, { what, seconds, done, amiss }: Step): Finding[] {
  const { scheduler } = world;
  const endUs = scheduler.nowUs + seconds * SECOND_US;
  while (!done() && scheduler.nowUs < endUs) {
    scheduler.run(Math.min(endUs, scheduler.nowUs + LOOK_US));
    world.followRegistry();
  }
  if (done()) return [];
  const text = [`not within ${seconds} s: ${what}`, amiss?.()].filter(Boolean).join(': ');
  return [{ check: LIVENESS, text }];
}

/** Requests that nobody waits for must not stay in memory. */
function nothingHeld({ hosts }: World): boolean {
  return hosts.every(({ server }) => {
    if (server === null) return true;
    const { requests, bytes, unanswered } = server.load;
    return requests === 0 && bytes === 0 && unanswered === 0;
  });
}

export function leadersAreHome(world: World): boolean {
  return unitNumbers(world).every((unit) =>
    copiesOf(world, unit).every(
      (copy) => copy.unit.group.serving === (preferredLeader(world.topology, unit) === copy.server),
    ),
  );
}

/** A leader that forgets to expire a pending transfer holds its customers' money. */
function allEnded(world: World): boolean {
  return unitNumbers(world).every((unit) =>
    copiesOf(world, unit).every((copy) => copy.unit.machine.nextDeadline === null),
  );
}

/**
 * Every copy has applied and folded the same entries, its log holds no other, and no crossing is
 * open.
 */
export function settled(world: World): boolean {
  return unitNumbers(world).every((unit) => {
    const all = copiesOf(world, unit);
    return all.every(
      ({ unit: { machine, books, group } }) =>
        machine.index === all[0]!.unit.machine.index &&
        // Servers that all start anew stand at the same entry before any of them knows what is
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

/** Units go by the newest rules that all servers know. */
function allRaised(world: World): boolean {
  const known = Math.min(...world.members.map(({ release }) => release.ruleVersion));
  return unitNumbers(world).every((unit) =>
    copiesOf(world, unit).some((copy) => copy.unit.machine.ruleVersion >= known),
  );
}

function allLed(world: World): boolean {
  return unitNumbers(world).every((unit) =>
    copiesOf(world, unit).some((copy) => copy.unit.group.serving),
  );
}
