import { setTimeout as sleep } from 'node:timers/promises';
import { placementOf, preferredLeader, type Topology } from '../../server/core/topology.ts';
import { type CheckResult, LIVENESS } from '../../sim/check/index.ts';
import {
  ANSWERED_SECONDS,
  HOME_SECONDS,
  HOME_SECONDS_A_UNIT,
  LED_SECONDS,
  SETTLED_SECONDS,
} from '../../sim/check/settle.ts';
import { unitsUpTo } from '../../sim/plan/cluster.ts';
import { type UnitPlacement, unitPlacements } from '../../tools/cluster/unit-placements.ts';
import { areCaughtUp, type ServerViews } from '../checks/views.ts';
import type { DrillEngine } from './engine.ts';

const POLL_MS = 50;
/**
 * Time to wait for the load's pending transfers to expire. They do so within 8 s of booking, and
 * until then their expiries add log entries.
 */
const EXPIRED_MS = 9_000;
const READY_SECONDS = 60;
/**
 * Timeout for the old cluster's servers to stop for good, after a surviving server has founded a
 * new cluster. They must restart first, and the new cluster's server notifies them only every 5 s.
 */
const FENCED_SECONDS = 60;

const GOALS = ['ready', 'restored', 'led', 'answered', 'home', 'equal'] as const;
/** A condition that the cluster must reach after a drill's faults have healed. */
export type SettleGoal = (typeof GOALS)[number] | 'fenced' | 'followed';

/**
 * Liveness check after a failure drill, whose load must have ended and whose faults must be healed.
 * Waits for each of `goals` in turn, such as all servers being ready, and returns a finding for
 * each that times out. The goals about leaders and equal replicas ('led', 'home', 'equal') need
 * `run.views.poll` to be running.
 */
export async function awaitRecovery(
  run: DrillEngine,
  goals: readonly SettleGoal[] = GOALS,
): Promise<CheckResult> {
  const { setup: plan, members, load, views } = run;
  const units = unitsUpTo(plan.units);
  const { length: servers } = members;
  const homeSeconds = HOME_SECONDS + HOME_SECONDS_A_UNIT * plan.units;
  let answeredMs = Number.POSITIVE_INFINITY;
  const steps: Record<SettleGoal, { what: string; seconds: number; done: () => boolean }> = {
    fenced: {
      what: 'all former servers stopped',
      seconds: FENCED_SECONDS,
      done: () => run.unfenced === 0,
    },
    followed: {
      what: 'all clients at the successor',
      seconds: ANSWERED_SECONDS,
      done: () => load.resending?.haveAllSwitched !== false,
    },
    ready: {
      what: 'all servers ready',
      seconds: READY_SECONDS,
      done: () => members.every(({ state }) => state === 'ready'),
    },
    restored: {
      what: 'no zone drained any more',
      seconds: ANSWERED_SECONDS,
      done: () => run.operator.isDone,
    },
    led: {
      what: 'all units led',
      seconds: LED_SECONDS,
      done: () => units.every((unit) => views.leaderOf(unit) !== 0),
    },
    answered: {
      what: 'all requests answered',
      seconds: ANSWERED_SECONDS,
      done: () => load.unanswered === 0,
    },
    home: {
      what: 'all leaders home',
      seconds: homeSeconds,
      done: () =>
        run.promotion.successor !== null || unsettledUnits(run.resting, views).length === 0,
    },
    equal: {
      what: 'all books equal',
      seconds: SETTLED_SECONDS,
      done: () =>
        run.nowMs() > answeredMs + EXPIRED_MS &&
        views.all.length === servers &&
        areCaughtUp(views.all),
    },
  };
  const findings: { check: string; text: string }[] = [];
  for (const goal of goals) {
    const { what, seconds, done } = steps[goal];
    const endMs = run.nowMs() + seconds * 1_000;
    while (!done() && run.nowMs() < endMs) {
      views.throwIfStopped();
      await sleep(POLL_MS);
    }
    if (!done()) findings.push({ check: LIVENESS, text: `not within ${seconds} s: ${what}` });
    if (goal === 'answered') answeredMs = run.nowMs();
  }
  return { findings, checked: goals.length };
}

/**
 * Returns the units that are not in their `resting` state: not yet placed, still moving,
 * leaderless, or led by a server other than the preferred one.
 */
export function unsettledUnits(resting: Topology, views: ServerViews): number[] {
  if (views.all.length === 0) return unitsUpTo(resting.units);
  const isHome = ({ id, isPlaced, isMoving, servers }: UnitPlacement): boolean => {
    if (isMoving || isPlaced !== (placementOf(resting, id) !== undefined)) return false;
    return views.leaderOf(id) === (isPlaced ? servers[0] : preferredLeader(resting, id));
  };
  return unitPlacements(views.all).flatMap((place) => (isHome(place) ? [] : [place.id]));
}
