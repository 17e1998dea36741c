import type { Command } from 'commander';
import { withDataFolder } from '../../live/cluster/data-folder.ts';
import { runLive } from '../../live/drill/run.ts';
import { whyNotLive } from '../../live/drill/supported.ts';
import { arbiterProblem } from '../../server/core/placement/request.ts';
import type { RunPlan } from '../../sim/plan/plan.ts';
import { criteriaOf } from '../../sim/report/report.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { SERVER_COMMAND } from '../servers/server-command.ts';
import { addPlanFlags, commandOf, drillOf, drillPlan, type PlanFlags } from './plan-flags.ts';
import { isPlanFile, planOfFile } from './plan-source.ts';
import { addOutputFlags, type OutputFlags, runAndReport } from './run.ts';
import { userClusterOf } from './user-cluster.ts';

interface Flags extends PlanFlags, OutputFlags {
  readonly keep?: string;
  readonly arbiter?: string;
}

/**
 * Cap on the default rate of a drill on real processes, in requests per second. Servers, clients
 * and links then share one machine, whereas a drill's built-in rate is meant for three zones.
 */
const RATE_MAX = 1_000;

/** Adds `drill live`, which runs a drill on real server processes on this machine. */
export function register(drill: Command): void {
  const command = drill
    .command('live <name-or-file>')
    .option('--keep <dir>', "keep the servers' data and logs in this folder")
    .option('--arbiter <url>', 'the bucket for a drill with an arbiter, as s3://BUCKET/PREFIX');
  addOutputFlags(addPlanFlags(command)).action((name: string, flags: Flags) =>
    interruptible((signal) => run(name, flags, signal)),
  );
}

async function run(name: string, flags: Flags, signal: AbortSignal): Promise<void> {
  const [plan, again] = isPlanFile(name)
    ? planOfFile(name, flags, 'live')
    : await planOfDrill(name, flags);
  const problems = whyNotLive(plan);
  if (problems.length > 0)
    throw new MisuseError(`${name} can't be run on real processes: ${problems.join('; ')}`);
  const { arbiter } = flags;
  if (plan.arbiter && arbiter === undefined)
    throw new MisuseError(`${name} needs a bucket: give --arbiter s3://BUCKET/PREFIX`);
  if (!plan.arbiter && arbiter !== undefined)
    throw new MisuseError(`${name} has no arbiter: leave out --arbiter`);
  const problem = arbiter === undefined ? null : arbiterProblem(arbiter);
  if (problem !== null) throw new MisuseError(`--${problem}`);

  const criteria = criteriaOf(
    plan,
    arbiter === undefined ? again : `${again} --arbiter ${arbiter}`,
  );
  await withDataFolder(flags.keep, 'drill', (dataDir) =>
    runAndReport(criteria, flags, (progress) =>
      runLive(plan, { dataDir, command: SERVER_COMMAND, progress, signal, arbiter }),
    ),
  );
}

/** Returns the plan of the named drill, and the command line that repeats it. */
async function planOfDrill(name: string, flags: Flags): Promise<[RunPlan, string]> {
  const custom = await userClusterOf(flags);
  const drill = drillOf(name, custom);
  if (drill.notLive !== null)
    throw new MisuseError(`${name} can't be run on real processes: ${drill.notLive}`);
  const rate = flags.rate ?? String(Math.min(RATE_MAX, drill.load.perSecond));
  const plan = drillPlan(drill, { ...flags, rate }, custom);
  return [plan, commandOf(plan, flags, 'live')];
}
