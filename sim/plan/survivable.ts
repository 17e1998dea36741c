import type { ServerId } from '../../consensus/types.ts';
import { cityOf, FIVE_ZONES } from '../world/topologies.ts';
import { clusterOf } from './cluster.ts';
import { type FaultKind, isAdminOp } from './faults.ts';
import type { RunPlan, TimedFault } from './plan.ts';

/**
 * The kinds of faults that destroy data that a server had stored durably, whether or not it
 * notices.
 */
export const DAMAGE: readonly FaultKind[] = [
  'wipe',
  'restore',
  'bit rot',
  'corrupt log',
  'lost write',
  'misdirected write',
  'lying disk',
  'corrupt books',
];
/**
 * The kinds of faults that silence no server and change no leader. They may therefore be combined
 * with a disk that silently loses synced writes.
 */
export const MILD: readonly FaultKind[] = ['slow books', 'duplicate', 'reorder'];
/**
 * Minimum downtime of a server whose disk has silently lost synced writes. The other servers need
 * this time to elect a leader and to replicate all committed entries among themselves.
 */
export const AMNESIA_DOWN_MS = 3_000;

/**
 * Returns why a cluster need not survive a plan, or null if it must.
 *
 * Any number of servers may be down, partitioned, slow, out of disk space or wrong about the time,
 * for any duration. They keep their durable state, so the cluster stops and later resumes. But:
 * - Only one server may lose durable state. Two could be the majority that committed an entry.
 * - A server that silently loses synced writes could form a majority with one that never had an
 *   entry. So while it is down, the others must be able to elect a leader and catch up undisturbed.
 * - While commits need two cities, a unit stops for good if the second city loses its only server.
 *   So no server may then lose anything but SQLite pages, unless all units stay in three cities.
 * - A disaster promotion depends on the far server alone. That server may lose nothing, and all
 *   servers must run one release.
 *
 * The rules also hold for a unit on only some of the servers: it has at least 3 replicas, and a
 * removed server runs until no Raft group needs it.
 */
export function unsurvivable(
  plan: Pick<RunPlan, 'faults'> & Partial<Pick<RunPlan, 'topology' | 'survives'>>,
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
    const servers = clusterOf({ topology: plan.topology ?? '1-1-1' }).servers;
    if (servers.some(({ id, zone }) => victims.has(id) && cityOf(zone) === 'sh'))
      return 'the server that is to be promoted may lose acknowledged entries';
    if (faults.some(({ what }) => what.kind === 'upgrade' || what.kind === 'downgrade'))
      return 'a promotion beside an older release';
  }
  const needsTwoCities =
    plan.survives === 'city' ||
    faults.some(({ what }) => what.kind === 'survive' && what.survives === 'city');
  const staysInThree = plan.topology === FIVE_ZONES && !faults.some(({ what }) => isAdminOp(what));
  const losesState = ({ what }: TimedFault) =>
    DAMAGE.includes(what.kind) && what.kind !== 'corrupt books';
  if (faults.some(losesState) && needsTwoCities && !staysInThree)
    return `server ${[...victims][0]} loses its votes and acknowledged entries, and may be all of a second city`;
  const lying = faults.find(({ what }) => what.kind === 'lying disk');
  return lying === undefined ? null : lyingDiskProblem(faults, lying, [...victims][0]!);
}

/**
 * Returns why the cluster need not survive the other faults together with `lying`, in which the
 * disk of the server `victim` ignores syncs. Null if it must.
 */
function lyingDiskProblem(
  faults: readonly TimedFault[],
  lying: TimedFault,
  victim: ServerId,
): string | null {
  for (const fault of faults) {
    const { what, forMs } = fault;
    if (fault === lying || MILD.includes(what.kind) || what.kind === 'archive') continue;
    const isItsCrash = what.kind === 'crash' && 'server' in what.at && what.at.server === victim;
    if (!isItsCrash) return `${what.kind} beside a lying disk`;
    if (forMs === null || forMs < AMNESIA_DOWN_MS)
      return `server ${victim} is back within ${AMNESIA_DOWN_MS} ms, and has forgotten`;
  }
  return null;
}
