import { COMMAND } from '../../package/command.ts';
import { timeProblems } from '../../server/system/config/checks.ts';
import { readTextFile } from '../../server/system/text/text-file.ts';
import { criteriaFor } from '../../sim/drills/drill.ts';
import { DRILLS } from '../../sim/drills/index.ts';
import { clusterOf } from '../../sim/plan/cluster.ts';
import { drawPlan } from '../../sim/plan/draw.ts';
import { PlanError } from '../../sim/plan/error.ts';
import { parsePlanText } from '../../sim/plan/parse.ts';
import type { RunPlan } from '../../sim/plan/plan.ts';
import { shellWord } from '../../tools/promote/text.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { CLUSTER_FLAGS, flagTexts, type PlanFlags, withSeedAndRate } from './plan-flags.ts';

const SEED_MAX = 0xffff_ffff;

/** Returns the random plan of a seed if `source` is a number, else the plan in that file. */
export function planFrom(source: string): RunPlan {
  if (/^\d+$/.test(source)) return drawPlan(parseWhole('the seed', source, SEED_MAX));
  let text: string;
  try {
    text = readTextFile(source);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const why = code ?? message;
    throw new MisuseError(`'${source}' is neither a seed nor a file that can be read: ${why}`, {
      cause: error,
    });
  }
  try {
    const plan = parsePlanText(text);
    const { consensus } = clusterOf(plan);
    const problems = consensus === undefined ? [] : timeProblems(consensus);
    if (problems.length > 0) throw new PlanError(problems.map((problem) => `topology.${problem}`));
    return withCriteria(plan);
  } catch (error) {
    if (!(error instanceof PlanError)) throw error;
    throw new MisuseError(`${source}: ${error.message}`, { cause: error });
  }
}

/** Whether the argument is a file name. No drill has a dot or a slash in its name. */
export function isPlanFile(name: string): boolean {
  return /[./]/.test(name);
}

/**
 * Returns the plan in a file, with `--seed` and `--rate` applied, and the command line that repeats
 * it. Other plan flags are refused. `command` is `run` or `live`.
 */
export function planOfFile(file: string, flags: PlanFlags, command: string): [RunPlan, string] {
  const fixed = ['duration', 'units', 'spareUnits', 'topology', 'weights', 'survive'] as const;
  const [refused] = flagTexts(flags, [...fixed, ...CLUSTER_FLAGS]);
  if (refused !== undefined)
    throw new MisuseError(`${refused} can't be used with a plan file: edit ${file} instead`);
  const words = [COMMAND, 'drill', command, shellWord(file), ...flagTexts(flags, ['seed', 'rate'])];
  return [withSeedAndRate(planFrom(file), flags), words.join(' ')];
}

/**
 * Adds the hypothesis and bounds of the built-in drill that a plan is named after, unless the plan
 * has either. A near miss of a drill's name is refused, because the plan would otherwise pass
 * without any bounds.
 */
function withCriteria(plan: RunPlan): RunPlan {
  if (plan.hypothesis !== undefined || plan.bounds !== undefined) return plan;
  const letters = (text: string) => text.toLowerCase().replace(/[^a-z0-9]/g, '');
  const meant = DRILLS.find(({ name }) => letters(name) === letters(plan.drill));
  if (meant === undefined) return plan;
  if (meant.name === plan.drill) return { ...plan, ...criteriaFor(meant, plan) };
  throw new PlanError([`drill: there is no '${plan.drill}'; write '${meant.name}'`]);
}
