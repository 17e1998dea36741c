import type { Bounds } from '../plan/bounds.ts';
import type { LoadPlan, Plan, TimedFault } from '../plan/plan.ts';
import type { TopologyName, WeightsName } from '../world/topologies.ts';
import { type Roles, rolesOf } from './roles.ts';

/** A drill says what is expected to hold, what is done to the cluster, and what would refute it. */
export interface Drill {
  readonly name: string;
  /** The run can refute this one sentence. */
  readonly hypothesis: string | ((roles: Roles, bounds: Bounds) => string);
  /** The drill is about this zone, whatever its role. */
  readonly zone?: string;
  readonly topology: TopologyName;
  readonly weights: WeightsName;
  /** Commits need two cities, as in a plan. */
  readonly survives?: 'city';
  readonly arbiter?: true;
  readonly units: number;
  readonly spareUnits?: number;
  readonly durationMs: number;
  /** Servers share so many cores, as in a plan. */
  readonly cores?: number;
  readonly load: LoadPlan;
  /** The run may last longer or shorter than the drill itself. */
  faults(durationMs: number, roles: Roles): readonly TimedFault[];
  /** Says why the drill does not apply to somebody's own cluster. Null means that it does. */
  readonly unfit?: (roles: Roles) => string | null;
  /** No leader must be lost, so the bounds don't allow for a remote election. */
  readonly needsNoElection?: true;
  /** Bounds are set before the run. */
  readonly bounds: Bounds;
  /** The text says why real processes can't have this drill. Null means that they can. */
  readonly notLive: string | null;
}

/** A failover to a remote city may take 2 s, as in `city-silent`, where a near one may take 0.8 s. */
const FAR_TIMES = 2.5;
/** With fewer requests a second for each unit, one slow request decides a window of 100 ms. */
const WINDOWS_PER_SECOND_MIN = 50;

/**
 * Fits a drill's hypothesis and bounds to a run. They follow the layout and never the timeouts,
 * which are on trial. A fault takes its time however long the run is, so it may take a larger share
 * of a shorter one, and of one in which the leading zone has more than half of the units.
 */
export function claimOf(drill: Drill, plan: Plan): Required<Pick<Plan, 'hypothesis' | 'bounds'>> {
  const roles = rolesOf(plan);
  // The bounds of drills about cities allow for the distance already.
  const isAboutZones = drill.survives === undefined && drill.bounds.banks === undefined;
  const hasFailover = !roles.following.includes(drill.zone ?? roles.leading);
  const elects = hasFailover && !drill.needsNoElection;
  const slower = elects && roles.failsOverFar && isAboutZones ? FAR_TIMES : 1;
  const shorter = Math.max(1, drill.durationMs / plan.durationMs);
  const wider = hasFailover ? Math.max(1, 2 * roles.leadingShare) : 1;
  const scaled = (share: number, times: number): number =>
    Math.max(0, Number((1 - (1 - share) * times).toFixed(6)));
  const { availability, rtoMs, ...others } = drill.bounds;
  const { answeredWithin2s, longestGapMs } = others;
  const hasWindows =
    plan.load.perSecond / (plan.units - (plan.spareUnits ?? 0)) >= WINDOWS_PER_SECOND_MIN;
  const least = availability && hasWindows ? scaled(availability, shorter * wider * slower) : 0;
  const bounds: Bounds = {
    ...(least > 0 && { availability: least }),
    ...others,
    ...(answeredWithin2s && { answeredWithin2s: scaled(answeredWithin2s, shorter) }),
    ...(rtoMs && hasFailover && { rtoMs: rtoMs * slower }),
    ...(longestGapMs && { longestGapMs: longestGapMs * slower }),
  };
  const { hypothesis } = drill;
  return {
    hypothesis: typeof hypothesis === 'string' ? hypothesis : hypothesis(roles, bounds),
    bounds,
  };
}
