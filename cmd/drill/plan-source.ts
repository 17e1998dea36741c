import { readTextFile } from '../../server/system/text/text-file.ts';
import { DRILLS } from '../../sim/drills/index.ts';
import { drawPlan, SWARM } from '../../sim/plan/draw.ts';
import { PlanError } from '../../sim/plan/error.ts';
import { parsePlanText } from '../../sim/plan/parse.ts';
import type { Plan } from '../../sim/plan/plan.ts';
import type { Judged } from '../../sim/report/report.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';

const SEED_MAX = 0xffff_ffff;

/** Gives the plan that the swarm draws from a seed, or that a file holds. */
export function planFrom(source: string): Plan {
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
    checkDrill(plan.drill);
    return plan;
  } catch (error) {
    if (!(error instanceof PlanError)) throw error;
    throw new MisuseError(`${source}: ${error.message}`, { cause: error });
  }
}

/**
 * A plan that was meant to be a drill's must never pass without that drill's bounds, so a mistyped
 * name is refused. Any other name is allowed, with a warning.
 */
function checkDrill(name: string): void {
  if (name === SWARM || DRILLS.some((drill) => drill.name === name)) return;
  const letters = (text: string) => text.toLowerCase().replace(/[^a-z0-9]/g, '');
  const meant = DRILLS.find((drill) => letters(drill.name) === letters(name));
  if (meant !== undefined)
    throw new PlanError([`drill: there is no '${name}'; write '${meant.name}'`]);
  console.error(`no drill has the name '${name}': only the safety checks apply to this plan`);
}

/** The plan of a drill must keep the drill's bounds. Any other plan must only keep safety. */
export function judgedBy(plan: Plan, again: string): Judged {
  const drill = DRILLS.find(({ name }) => name === plan.drill);
  return {
    hypothesis: drill?.hypothesis ?? 'Whatever fails, nothing that was promised is broken.',
    bounds: drill?.bounds ?? {},
    again,
  };
}
