import { setTimeout as sleep } from 'node:timers/promises';
import { preferredLeader } from '../../server/core/topology.ts';
import { type CheckResult, LIVENESS } from '../../sim/check/index.ts';
import type { Plan } from '../../sim/plan/plan.ts';
import { TOPOLOGIES, WEIGHTS, ZONES } from '../../sim/world/topologies.ts';
import { areLevel, type Views } from '../checks/views.ts';
import type { LocalCluster } from '../cluster/local-cluster.ts';
import type { LiveLoad } from './load.ts';
import type { Operator } from './operator.ts';

const POLL_MS = 50;
/**
 * Pending transfers of the load expire within 8 s of their booking, and until then entries come by
 * themselves.
 */
const EXPIRED_MS = 9_000;
const ANSWERED = 'all requests answered';
const READY_SECONDS = 60;
/** These bounds are those of sim/check/settle.ts. */
const LED_SECONDS = 10;
const ANSWERED_SECONDS = 60;
const SETTLED_SECONDS = 60;
const HOME_SECONDS = 20;
const HOME_SECONDS_A_UNIT = 0.5;

export interface Settling {
  readonly plan: Plan;
  readonly cluster: LocalCluster;
  readonly load: LiveLoad;
  readonly views: Views;
  readonly operator: Operator;
  nowMs(): number;
}

/**
 * Waits until a cluster whose load has ended and whose faults are healed is as it should be; names
 * what was not within its bound.
 */
export async function settle(run: Settling): Promise<CheckResult> {
  const { plan, cluster, load, views } = run;
  const units = Array.from({ length: plan.units }, (_, i) => i + 1);
  const { length: servers } = cluster.servers;
  const homeSeconds = HOME_SECONDS + HOME_SECONDS_A_UNIT * plan.units;
  let answeredMs = Number.POSITIVE_INFINITY;
  const steps = [
    {
      what: 'all servers ready',
      seconds: READY_SECONDS,
      done: () => cluster.servers.every(({ state }) => state === 'ready'),
    },
    {
      what: 'no zone drained any more',
      seconds: ANSWERED_SECONDS,
      done: () => run.operator.isDone,
    },
    {
      what: 'all units led',
      seconds: LED_SECONDS,
      done: () => units.every((unit) => views.leaderOf(unit) !== 0),
    },
    {
      what: ANSWERED,
      seconds: ANSWERED_SECONDS,
      done: () => load.unanswered === 0,
    },
    {
      what: 'all leaders home',
      seconds: homeSeconds,
      done: () => leadersAreHome(plan, views),
    },
    {
      what: 'all books equal',
      seconds: SETTLED_SECONDS,
      done: () =>
        run.nowMs() > answeredMs + EXPIRED_MS &&
        views.all.length === servers &&
        areLevel(views.all),
    },
  ];
  const findings: { check: string; text: string }[] = [];
  for (const { what, seconds, done } of steps) {
    const endMs = run.nowMs() + seconds * 1_000;
    while (!done() && run.nowMs() < endMs) {
      await sleep(POLL_MS);
      await views.look();
    }
    if (!done()) findings.push({ check: LIVENESS, text: `not within ${seconds} s: ${what}` });
    if (what === ANSWERED) answeredMs = run.nowMs();
  }
  return { findings, made: steps.length };
}

/** True if every unit is led by the server that should lead it. */
export function leadersAreHome(plan: Plan, views: Views): boolean {
  return unitsAway(plan, views).length === 0;
}

/** Lists the units that no server leads, or another one than should. */
export function unitsAway(plan: Plan, views: Views): number[] {
  const weights = WEIGHTS[plan.weights];
  const zones = ZONES.map((zone, i) => ({ ...zone, leaderWeight: weights[i]! }));
  const servers = TOPOLOGIES[plan.topology];
  const topology = { zones, servers, ledgers: [], units: plan.units };
  return Array.from({ length: plan.units }, (_, i) => i + 1).filter(
    (unit) => views.leaderOf(unit) !== preferredLeader(topology, unit),
  );
}
