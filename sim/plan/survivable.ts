import type { ServerId } from '../../consensus/types.ts';
import { cityOf, FIVE_ROOMS } from '../world/topologies.ts';
import { clusterOf } from './cluster.ts';
import { type FaultKind, isOrder } from './faults.ts';
import type { Plan, TimedFault } from './plan.ts';

/**
 * Each of these faults takes something from a server that it had promised to keep, whether or not
 * it can tell.
 */
export const DAMAGE: readonly FaultKind[] = [
  'wipe',
  'bit rot',
  'corrupt log',
  'lost write',
  'misdirected write',
  'lying disk',
  'corrupt books',
];
/**
 * No server falls silent by these faults, and no leader changes, so they may come beside one that
 * forgets without knowing.
 */
export const MILD: readonly FaultKind[] = ['slow books', 'duplicate', 'reorder'];
/**
 * The others need so long to elect a leader and to bring each other up to all that was committed.
 */
export const FORGETFUL_DOWN_MS = 3_000;

/**
 * Why a cluster need not survive a plan, or null. Any number of servers may be down, cut off, slow, full or off in their
 * clocks for any time, for they keep what they promised: the cluster stops, and goes on when they are back. But:
 *
 * - One server only may lose what it had promised. Two could be the majority that an entry rests on.
 * - One that forgets without knowing, as a lying disk makes it when the power goes, could vote with another that never
 *   had an entry. So while it is down all others run undisturbed and elect and catch up without it; what it
 *   forgot then rests on a majority of theirs.
 * - While commits need two cities, a unit stops for good if the second one loses its only server. So no server
 *   may lose anything then, unless every unit lies in three cities and stays there.
 * - A promotion rests on the far server alone, so that one may lose nothing, and all servers are of one release.
 *
 * A unit on some of the servers takes as much as one on all: it has three copies or more, and a removed server runs
 * until no group needs it.
 */
export function unsurvivable(
  plan: Pick<Plan, 'faults'> & Partial<Pick<Plan, 'topology' | 'survives'>>,
): string | null {
  const { faults } = plan;
  const victims = new Set<ServerId>();
  for (const { what } of faults) {
    if (!DAMAGE.includes(what.kind) || !('at' in what)) continue;
    if (!('server' in what.at)) return `${what.kind}: of one server that is named`;
    victims.add(what.at.server);
  }
  if (victims.size > 1)
    return `servers ${[...victims].join(' and ')} lose their votes and acknowledged entries`;
  if (faults.some(({ what }) => what.kind === 'promote')) {
    const places = clusterOf({ topology: plan.topology ?? '1-1-1' }).servers;
    if (places.some(({ id, zone }) => victims.has(id) && cityOf(zone) === 'sh'))
      return 'the server that is to be promoted may lose acknowledged entries';
    if (faults.some(({ what }) => what.kind === 'upgrade' || what.kind === 'downgrade'))
      return 'a promotion beside an older release';
  }
  const needsTwoCities =
    plan.survives === 'city' ||
    faults.some(({ what }) => what.kind === 'survive' && what.survives === 'city');
  const staysInThree = plan.topology === FIVE_ROOMS && !faults.some(({ what }) => isOrder(what));
  const isForgetful = ({ what }: TimedFault) =>
    DAMAGE.includes(what.kind) && what.kind !== 'corrupt books';
  if (faults.some(isForgetful) && needsTwoCities && !staysInThree)
    return `server ${[...victims][0]} loses its votes and acknowledged entries, and may be all of a second city`;
  const lying = faults.find(({ what }) => what.kind === 'lying disk');
  return lying === undefined ? null : besideLying(faults, lying, [...victims][0]!);
}

function besideLying(
  faults: readonly TimedFault[],
  lying: TimedFault,
  victim: ServerId,
): string | null {
  for (const fault of faults) {
    const { what, forMs } = fault;
    if (fault === lying || MILD.includes(what.kind) || what.kind === 'archive') continue;
    const isItsCrash = what.kind === 'crash' && 'server' in what.at && what.at.server === victim;
    if (!isItsCrash) return `${what.kind} beside a lying disk`;
    if (forMs === null || forMs < FORGETFUL_DOWN_MS)
      return `server ${victim} is back within ${FORGETFUL_DOWN_MS} ms, and has forgotten`;
  }
  return null;
}
