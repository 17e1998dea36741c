import { readFileSync } from 'node:fs';
import type { Finding } from '../../sim/check/checker.ts';
import {
  drawPlanWithoutBootClock,
  SMALL_PLANS,
  type SwarmMode,
  withoutArchiving,
  withoutCoalescing,
  withoutNotes,
  withoutSpareUnits,
} from '../../sim/plan/draw.ts';
import type { RunPlan } from '../../sim/plan/plan.ts';
import { runPlan } from '../../sim/run/run-plan.ts';

// The swarm starts this program in a copy of the checkout that may have a bug. It reads the runs
// from stdin as a JSON array, and prints each run's result as a line of JSON, until a check fails.

/** The seed draws a plan, and `calm` leaves out its faults. */
export interface HuntRun {
  readonly seed: number;
  readonly calm: boolean;
  readonly plans: SwarmMode | null;
  readonly notes: boolean;
  readonly resends: boolean;
}

export interface Caught {
  /** The name of the check that saw the bug. */
  readonly check: string;
  readonly text: string;
}

const runs = JSON.parse(readFileSync(0, 'utf8')) as HuntRun[];
for (const run of runs) {
  const caught = hunt(run);
  const cpuMs = process.cpuUsage().user / 1_000;
  console.log(JSON.stringify({ ...run, caught, cpuMs }));
  if (caught !== null) break;
}

/** Returns what the run's first check saw, or null. */
function hunt({ seed, calm, plans, notes, resends }: HuntRun): Caught | null {
  const drawn =
    plans === null ? withoutCoalescing(drawPlanWithoutBootClock(seed)) : SMALL_PLANS[plans](seed);
  if (notes && drawn.load.notes === undefined) return null;
  if (resends && drawn.load.resends === undefined) return null;
  const resent = resends ? drawn : { ...drawn, load: { ...drawn.load, resends: 0 } };
  const noted = notes ? resent : withoutNotes(resent);
  const plan = withoutSpareUnits(plans === 'horizons' ? noted : withoutArchiving(noted));
  const archives = plan.faults.filter(({ what }) => what.kind === 'archive');
  // Slow lookups would change the runs of the seeds at which hunts begin.
  const faults = plan.faults.filter(({ what }) => what.kind !== 'slow lookup');
  const [first] = findingsOf({ ...plan, faults: calm ? archives : faults });
  if (first === undefined) return null;
  const [text = ''] = first.text.split('\n');
  return { check: first.check, text };
}

function findingsOf(plan: RunPlan): readonly Finding[] {
  try {
    return runPlan(plan).findings;
  } catch (error) {
    // The servers broke before there was any load.
    return [{ check: 'no server breaks', text: String(error) }];
  }
}
