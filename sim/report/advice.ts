import type { ServerId } from '../../consensus/types.ts';
import { canCommit } from '../../server/core/placement/risk.ts';
import { isRemote, sitesOf, zoneOfServer } from '../../server/core/topology.ts';
import { type ClusterRoles, rolesOf, survivesLossOf, votersOf } from '../drills/roles.ts';
import { clusterOf, unitsUpTo } from '../plan/cluster.ts';
import type { RunPlan } from '../plan/plan.ts';
import { faultLinks, serversOf, viewAtRest } from '../plan/targets.ts';
import type { RunRecord } from '../run/record.ts';
import { DEFAULT_TIMEOUTS } from '../world/topologies.ts';
import { msText, timeText } from './html/format.ts';
import type { RunMilestones } from './milestones.ts';

const DOWN: readonly string[] = [
  'crash',
  'stop',
  'pause',
  'wipe',
  'restore',
  'upgrade',
  'downgrade',
  'failed sync',
  'full disk',
  'stalled disk',
];
const SILENT: readonly string[] = ['cut', 'half-open', 'clog'];

/**
 * Returns advice on what to change in a cluster whose run has missed a bound. `gapMs` is the run's
 * longest gap in service.
 */
export function adviceOf(record: RunRecord, marks: RunMilestones, gapMs: number): string {
  const { plan } = record;
  const roles = rolesOf(plan);
  const mustServe = plan.bounds?.stops === undefined && plan.bounds?.promoted === undefined;
  const allowedGapMs = plan.bounds?.longestGapMs ?? Infinity;
  // A quorum that returns within the allowed gap, as after a brief power cut, can't explain a gap
  // above that bound. The advice is then about the faults that last longer than the allowed gap.
  const lookAheadMs = gapMs > allowedGapMs ? allowedGapMs : 0;
  for (const { atMs } of mustServe ? plan.faults.toReversed() : []) {
    const advice = quorumAdvice(plan, roles, atMs) && quorumAdvice(plan, roles, atMs + lookAheadMs);
    if (advice !== null) return `After the fault at ${timeText(atMs)}, ${advice}`;
  }
  return (
    timeoutAdvice(record, roles, marks) ??
    "Neither a lost majority nor an election timeout explains this. Try a lower rate, and see 'evenkeel drill capacity'. If the round trips are the cause, bring a majority nearer to the leaders, or set bounds for your distances in a plan."
  );
}

/** Returns advice if the faults active at `nowMs` leave some unit without a quorum, else null. */
function quorumAdvice(plan: RunPlan, roles: ClusterRoles, nowMs: number): string | null {
  const { topology } = roles;
  const siteOf = sitesOf(topology);
  const view = viewAtRest(topology);
  const active = plan.faults
    .filter(({ atMs, forMs }) => atMs <= nowMs && nowMs < atMs + (forMs ?? Infinity))
    .map(({ what }) => what);
  const down = active.flatMap((what) =>
    'at' in what && DOWN.includes(what.kind) ? serversOf(view, what.at) : [],
  );
  const cuts = active.flatMap((what) =>
    'from' in what && SILENT.includes(what.kind) ? faultLinks(view, what) : [],
  );
  const sends = (a: ServerId, b: ServerId): boolean =>
    !down.includes(a) && !cuts.some(({ from, to }) => from === a && to === b);
  const stopped = unitsUpTo(plan.units).filter((unit) => {
    const voters = votersOf(topology, unit);
    return !voters.some((a) =>
      canCommit(voters, (b) => sends(a, b) && sends(b, a), siteOf, plan.survives ?? 'zone'),
    );
  });
  if (stopped.length === 0) return null;
  const zones = votersOf(topology, stopped[0]!).map((id) => siteOf(id)!.zone);
  const city = roles.cities.find((one) => {
    const isIn = (id: ServerId): boolean => siteOf(id)!.city === one;
    return down.every(isIn) && cuts.every(({ from, to }) => isIn(from) || isIn(to));
  });
  return `${stopped.length} of ${plan.units} units have too few replicas left to commit: unit ${stopped[0]} has them in ${zones.join(', ')}. ${remedy(plan, roles, city)}`;
}

/**
 * Suggests how to keep a quorum. `city` is the one city that all the faults affect, if there is
 * one.
 */
function remedy({ survives, arbiter }: RunPlan, roles: ClusterRoles, city?: string): string {
  const { zones, cities, mainCity } = roles;
  if (zones.length < 3)
    return "Put servers into three zones, with 'evenkeel zone add' and 'evenkeel member add'.";
  if (city === undefined || cities.length === 1)
    return "A majority must be left. Five replicas in five zones outlive the loss of two: 'evenkeel unit balance --copies 5'.";
  if (cities.length > 2)
    return survives === undefined
      ? "Run 'evenkeel survive city', which leaves no majority in one city. --survive city tries that in a drill."
      : `Add servers outside ${city}, so that it holds no majority.`;
  if (city !== mainCity && !survivesLossOf(roles, city))
    return `${city} has the majority. Let it lead, with 'evenkeel zone set', or add a zone in a third city.`;
  if (city === mainCity || survives === undefined)
    return `Add a zone in a third city, and run 'evenkeel survive city'. With two cities, the loss of ${city} takes a promotion.`;
  return arbiter
    ? 'The arbiter lets them go on after some seconds. For less, add a zone in a third city.'
    : "Add an arbiter, with 'evenkeel survive city --arbiter', or a zone in a third city.";
}

/**
 * Returns advice to lower a timeout if most of an outage passed before the first election began,
 * else null.
 */
function timeoutAdvice(
  { plan, candidacies }: RunRecord,
  { topology }: ClusterRoles,
  { incidents }: RunMilestones,
): string | null {
  const waits = incidents.flatMap(({ incident: { atMs }, marks: { T2, T4 } }) =>
    T2.atMs !== null && T4.atMs !== null && T2.atMs - atMs > T4.atMs - T2.atMs
      ? [{ atMs, ms: Math.round(T2.atMs - atMs) }]
      : [],
  );
  const [wait] = waits.sort((a, b) => b.ms - a.ms);
  if (wait === undefined) return null;
  const { consensus = DEFAULT_TIMEOUTS } = clusterOf(plan);
  const waited = `The first election began ${msText(wait.ms)} after the fault.`;
  if (plan.faults.some(({ what }) => what.kind === 'slow disk' || what.kind === 'stalled disk'))
    return `${waited} Lower consensus.stallMs, which is ${consensus.stallMs} ms.`;
  const candidate = candidacies.find(({ atMs }) => atMs > wait.atMs)?.server ?? 0;
  const isFar = isRemote(topology, candidate);
  const name = isFar ? 'candidacyRemoteMs' : 'candidacyCityMs';
  const { min, max } = consensus[name];
  // An election timeout counts from the last heartbeat before the fault.
  if (wait.ms + consensus.heartbeatMs < min) return null;
  const more = isFar
    ? `or let another city lead too: 'evenkeel zone set ${zoneOfServer(topology, candidate)!.name} --leader-weight 1'`
    : 'and keep consensus.voteRefusalMs below it';
  return `${waited} Lower consensus.${name}, which is ${min} to ${max} ms, ${more}.`;
}
