import type { Command } from 'commander';
import type { Drill } from '../../sim/drills/drill.ts';
import { DRILLS, drillsWith } from '../../sim/drills/index.ts';
import { needsMajorityInOneCity, rolesOf } from '../../sim/drills/roles.ts';
import { zoneLoss } from '../../sim/drills/zone-loss.ts';
import type { RunPlan } from '../../sim/plan/plan.ts';
import { clusterFacts } from '../../sim/report/cluster-text.ts';
import { FIVE_ZONES } from '../../sim/world/topologies.ts';
import type { PlanResult } from '../../tools/swarm/plan-child.ts';
import { runPlans } from '../../tools/swarm/plan-pool.ts';
import { colouredVerdicts } from '../../tools/terminal/colour.ts';
import { EXIT_FAILED } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { withProgress } from '../../tools/terminal/progress.ts';
import { addPlanFlags, commandOf, drillPlan, type PlanFlags, UnfitError } from './plan-flags.ts';
import { type UserCluster, userClusterOf } from './user-cluster.ts';

interface Flags extends PlanFlags {
  readonly jobs: string;
}

interface Skipped {
  readonly drill: string;
  readonly why: string;
}

/** Adds `drill all`, which simulates every built-in drill in a pool of child processes. */
export function register(drill: Command): void {
  const command = drill.command('all').option('--jobs <n>', 'number of parallel processes', '2');
  addPlanFlags(command).action((flags: Flags) => interruptible((signal) => all(flags, signal)));
}

async function all(flags: Flags, signal: AbortSignal): Promise<void> {
  const jobs = parseWhole('--jobs', flags.jobs, 64, 1);
  const custom = await userClusterOf(flags);
  const { plans, skipped } =
    custom === null
      ? { plans: DRILLS.map((drill) => builtInPlan(drill, flags)), skipped: [] }
      : plansFor(custom, flags);
  if (custom !== null) for (const fact of clusterFacts(plans[0]!)) console.error(fact.join(': '));
  for (const { drill, why } of skipped) console.error(`SKIP ${drill}: ${why}`);
  let done = 0;
  const failed: { drill: string; check: string }[] = [];
  await withProgress((progress) => {
    progress.step(`${plans.length} drills`);
    const onResult = (result: PlanResult) => {
      done += 1;
      const [first] = result.failed;
      if (first !== undefined) failed.push({ drill: result.plan.drill, check: first.check });
      for (const line of resultLines(result, flags))
        progress.note(colouredVerdicts(line, process.stderr));
      progress.update(`${done} of ${plans.length} drills, ${failed.length} failed`);
    };
    return runPlans(plans, jobs, onResult, signal);
  });
  const ok = failed.length === 0;
  const rest = skipped.length === 0 ? '' : `, ${skipped.length} do not apply`;
  if (flags.json) console.log(JSON.stringify({ drills: done, failed, skipped, ok }));
  else console.log(`${done - failed.length} drills passed, ${failed.length} failed${rest}`);
  if (!ok) process.exitCode = EXIT_FAILED;
}

/**
 * Returns the flags that make a high-contention drill (failure rehearsal) ignore the user's
 * `--rate` and keep its own. All its load goes to a few accounts, which can't sustain the rates
 * that suit other drills. Returns `{}` for any other drill.
 */
function rateOf({ load }: Drill): PlanFlags {
  return load.contended ? { rate: String(load.perSecond) } : {};
}

/**
 * Builds the simulation plan of a drill (failure rehearsal) for when the user has named no cluster.
 * `flags` apply to all drills at once, so those that don't suit this drill are overridden.
 */
function builtInPlan(drill: Drill, flags: PlanFlags): RunPlan {
  // A drill of two cities is meaningless under another commit rule, or without a far city.
  const cities = drill.bounds.banks && {
    survive: drill.survives ?? 'zone',
    weights: drill.weights,
  };
  // Only a small cluster that has spare units can grow by one.
  const { topology, units, spareUnits } = drill;
  const growing = spareUnits && { topology, units: `${units}`, spareUnits: `${spareUnits}` };
  return drillPlan(drill, { ...flags, ...rateOf(drill), ...cities, ...growing });
}

/** Returns the plans of all drills that apply to the user's cluster, and why the others don't. */
export function plansFor(
  custom: UserCluster,
  flags: PlanFlags,
): { plans: RunPlan[]; skipped: Skipped[] } {
  const roles = rolesOf(drillPlan(zoneLoss, flags, custom));
  const { zones, cities, leading } = roles;
  const plans: RunPlan[] = [];
  const skipped: Skipped[] = [];
  for (const drill of drillsWith(zones.filter((zone) => zone !== leading))) {
    try {
      // With only two cities, nobody expects to survive the loss of one. Run by name, the drill
      // fails.
      if (drill.topology === FIVE_ZONES && cities.length === 2 && !needsMajorityInOneCity(roles))
        throw new UnfitError(drill.name, 'with two cities the loss of one takes a promotion');
      plans.push(drillPlan(drill, { ...flags, ...rateOf(drill) }, custom));
    } catch (error) {
      if (!(error instanceof UnfitError)) throw error;
      skipped.push({ drill: drill.name, why: error.why });
    }
  }
  return { plans, skipped };
}

function resultLines({ plan, failed, advice }: PlanResult, flags: Flags): string[] {
  const assumed = plan.arbiter && flags.config ? ', if you have an arbiter' : '';
  const unjudged = plan.bounds?.availability === undefined ? ' (no bound on availability)' : '';
  if (failed.length === 0) return [`PASS ${plan.drill}${assumed}${unjudged}`];
  const checks = failed.map(({ check, text }) => `  ${check}: ${text}`);
  if (advice) checks.push(`  What to change: ${advice}`);
  return [`FAIL ${plan.drill}`, ...checks, `  again: ${commandOf(plan, flags)}`];
}
