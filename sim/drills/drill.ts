import type { DrillBounds } from '../plan/bounds.ts';
import type { LoadPlan, RunPlan, TimedFault } from '../plan/plan.ts';
import type { TopologyName, WeightsName } from '../world/topologies.ts';
import { type ClusterRoles, rolesOf } from './roles.ts';

/**
 * A failure drill (chaos experiment): a hypothesis, the load and faults that test it, and the
 * bounds that would refute it.
 */
export interface Drill {
  readonly name: string;
  /** One sentence that says what should hold, and that a run can refute. */
  readonly hypothesis: string | ((roles: ClusterRoles, bounds: DrillBounds) => string);
  /**
   * The zone that the drill targets, if it is fixed by name instead of by its role in the cluster.
   */
  readonly zone?: string;
  readonly topology: TopologyName;
  readonly weights: WeightsName;
  /** If set, each commit must be stored in two cities. */
  readonly survives?: 'city';
  /** If set, an object-store bucket (the arbiter) decides which of two cities may go on alone. */
  readonly arbiter?: true;
  readonly units: number;
  readonly spareUnits?: number;
  readonly durationMs: number;
  /**
   * Number of CPU cores that all servers share; may be a fraction. If unset, each thread has its
   * own.
   */
  readonly cores?: number;
  readonly load: LoadPlan;
  /**
   * Returns the faults for a run of `durationMs`, which may differ from the drill's default length.
   */
  faults(durationMs: number, roles: ClusterRoles): readonly TimedFault[];
  /** Returns why the drill doesn't apply to a user's cluster, or null if it does. */
  readonly unfit?: (roles: ClusterRoles) => string | null;
  /**
   * Set if the bounds are not relaxed for a slow election in a remote city: the drill should cause
   * no failover election, or its bounds already allow for a remote one.
   */
  readonly hasFixedRecoveryBounds?: true;
  /**
   * Pass criteria for the default length and topology. `criteriaFor` scales them to an actual run.
   */
  readonly bounds: DrillBounds;
  /** Why the drill can't be run on real processes, or null if it can. */
  readonly notLive: string | null;
}

/** Factor by which bounds are relaxed if a remote city must take over: 2 s instead of 0.8 s. */
const REMOTE_FACTOR = 2.5;
/**
 * Lowest rate per unit, in requests per second, at which availability has a bound. Below it, a
 * single slow request would decide a 100 ms window.
 */
const UNIT_RATE_MIN = 50;

/**
 * Returns a drill's hypothesis and bounds, scaled to a plan. They depend on the cluster's layout,
 * but never on its timeouts, which are under test. A failover takes a fixed time, so more
 * unavailability is allowed in a shorter run, and if the leading zone leads more than half of the
 * units.
 */
export function criteriaFor(
  drill: Drill,
  plan: RunPlan,
): Required<Pick<RunPlan, 'hypothesis' | 'bounds'>> {
  const roles = rolesOf(plan);
  // The bounds of drills about cities already allow for the distance.
  const isAboutZones = drill.survives === undefined && drill.bounds.banks === undefined;
  const hasFailover = !roles.following.includes(drill.zone ?? roles.leading);
  const mayRelax = hasFailover && !drill.hasFixedRecoveryBounds;
  const slower = mayRelax && roles.failsOverFar && isAboutZones ? REMOTE_FACTOR : 1;
  const shorter = Math.max(1, drill.durationMs / plan.durationMs);
  const wider = hasFailover ? Math.max(1, 2 * roles.leadingShare) : 1;
  const scaled = (share: number, times: number): number =>
    Math.max(0, Number((1 - (1 - share) * times).toFixed(6)));
  const { availability, rtoMs, ...others } = drill.bounds;
  const { answeredWithin2s, longestGapMs } = others;
  const hasWindows = plan.load.perSecond / (plan.units - (plan.spareUnits ?? 0)) >= UNIT_RATE_MIN;
  const least = availability && hasWindows ? scaled(availability, shorter * wider * slower) : 0;
  const bounds: DrillBounds = {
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
