import type { Command } from 'commander';
import { boundsFor } from '../../sim/drills/drill.ts';
import { DRILLS } from '../../sim/drills/index.ts';
import { hasOlderRelease } from '../../sim/plan/plan.ts';
import type { PlanResult, PlanTask } from '../../tools/swarm/plan-child.ts';
import { runPlans } from '../../tools/swarm/plan-pool.ts';
import { colouredVerdicts } from '../../tools/terminal/colour.ts';
import { EXIT_FAILED } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { withProgress } from '../../tools/terminal/progress.ts';
import { addPlanFlags, commandOf, type PlanFlags, planOf } from './plan-flags.ts';

interface Flags extends PlanFlags {
  readonly jobs: string;
  readonly json?: true;
}

export function register(drill: Command): void {
  const command = drill
    .command('all')
    .option('--jobs <n>', 'processes at a time', '2')
    .option('--json', 'print one line of JSON');
  addPlanFlags(command).action((flags: Flags) => interruptible((signal) => all(flags, signal)));
}

async function all(flags: Flags, signal: AbortSignal): Promise<void> {
  const jobs = parseWhole('--jobs', flags.jobs, 64, 1);
  const tasks: PlanTask[] = DRILLS.map((drill) => {
    // A few contended accounts take far fewer requests than the rates that suit the other drills.
    const own = drill.load.contended && { rate: String(drill.load.perSecond) };
    // A drill of two cities says nothing under another commit rule, or without a far city.
    const cities = drill.bounds.banks && {
      survive: drill.survives ?? 'zone',
      weights: drill.weights,
    };
    // The older release has no spare units, and only a small cluster with some can grow by one.
    const older = hasOlderRelease({ faults: drill.faults(drill.durationMs) }) && {
      spareUnits: '0',
    };
    const { topology, units, spareUnits } = drill;
    const growing = spareUnits && { topology, units: `${units}`, spareUnits: `${spareUnits}` };
    const plan = planOf(drill, { ...flags, ...own, ...cities, ...older, ...growing });
    return { plan, bounds: boundsFor(drill, plan.durationMs) };
  });
  let done = 0;
  const failed: { drill: string; check: string }[] = [];
  await withProgress((progress) => {
    progress.step(`${tasks.length} drills`);
    const take = (result: PlanResult) => {
      done += 1;
      const [first] = result.failed;
      if (first !== undefined) failed.push({ drill: result.plan.drill, check: first.check });
      for (const line of linesOf(result)) progress.note(colouredVerdicts(line, process.stderr));
      progress.update(`${done} of ${tasks.length} drills, ${failed.length} failed`);
    };
    return runPlans(tasks, jobs, take, signal);
  });
  const ok = failed.length === 0;
  if (flags.json) console.log(JSON.stringify({ drills: done, failed, ok }));
  else console.log(`${done - failed.length} drills passed, ${failed.length} failed`);
  if (!ok) process.exitCode = EXIT_FAILED;
}

function linesOf({ plan, failed }: PlanResult): string[] {
  if (failed.length === 0) return [`PASS ${plan.drill}`];
  const checks = failed.map(({ check, text }) => `  ${check}: ${text}`);
  return [`FAIL ${plan.drill}`, ...checks, `  again: ${commandOf(plan)}`];
}
