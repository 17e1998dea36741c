import { writeFileSync } from 'node:fs';
import type { Command } from 'commander';
import { COMMAND } from '../../package/command.ts';
import type { RunPlan } from '../../sim/plan/plan.ts';
import { jsonLine } from '../../sim/report/json.ts';
import { runPage } from '../../sim/report/page/page.ts';
import { criteriaOf, type RunCriteria, reportOf } from '../../sim/report/report.ts';
import { saveRun } from '../../sim/report/saved.ts';
import { reportText } from '../../sim/report/terminal.ts';
import type { RunRecord } from '../../sim/run/record.ts';
import { colouredVerdicts } from '../../tools/terminal/colour.ts';
import { EXIT_FAILED, MisuseError, misuseOnError } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { type ProgressLine, withProgress } from '../../tools/terminal/progress.ts';
import { checkWritable } from './files.ts';
import { addPlanFlags, commandOf, drillOf, drillPlan, type PlanFlags } from './plan-flags.ts';
import { isPlanFile, planOfFile } from './plan-source.ts';
import { simulate } from './simulate.ts';
import { userClusterOf } from './user-cluster.ts';

interface Flags extends PlanFlags, OutputFlags {
  readonly plan?: string;
}

/** Flags for a run's output: JSON instead of text, an HTML report file, a saved run record. */
export interface OutputFlags {
  readonly json?: true;
  readonly report?: string;
  readonly record?: string;
}

/** Adds `drill run`, which simulates a built-in drill or a plan from a file. */
export function register(drill: Command): void {
  const command = drill
    .command('run <name-or-file>')
    .option('--plan <file>', 'write the plan to this new file for editing, and run nothing');
  addOutputFlags(addPlanFlags(command)).action((name: string, flags: Flags) =>
    interruptible((signal) => run(name, flags, signal)),
  );
}

export function addOutputFlags(command: Command): Command {
  return command
    .option('--report <file>', 'write an HTML report with charts')
    .option('--record <file>', "save a record of the run, for 'evenkeel drill report'");
}

async function run(name: string, flags: Flags, signal: AbortSignal): Promise<void> {
  const [plan, again] = isPlanFile(name)
    ? planOfFile(name, flags, 'run')
    : await planOfDrill(name, flags);
  const file = flags.plan;
  if (file === undefined) return simulateAndReport(plan, criteriaOf(plan, again), flags, signal);
  if ((flags.report ?? flags.record) !== undefined)
    throw new MisuseError('--plan runs nothing: leave out --report and --record');
  const next = `${COMMAND} drill run ${isPlanFile(file) ? '' : './'}${file}`;
  misuseOnError(`--plan writes a new file, which '${next}' runs`, () =>
    writeFileSync(file, `${JSON.stringify(plan, null, 2)}\n`, { flag: 'wx' }),
  );
  console.log(
    flags.json ? JSON.stringify({ plan: file, ok: true }) : `wrote ${file}; '${next}' runs it`,
  );
}

/** Returns the plan of the named drill, and the command line that repeats it. */
async function planOfDrill(name: string, flags: Flags): Promise<[RunPlan, string]> {
  const custom = await userClusterOf(flags);
  const plan = drillPlan(drillOf(name, custom), flags, custom);
  return [plan, commandOf(plan, flags)];
}

/** Simulates the plan, prints the verdict, and writes the files that the flags ask for. */
export function simulateAndReport(
  plan: RunPlan,
  criteria: RunCriteria,
  flags: OutputFlags,
  signal: AbortSignal,
): Promise<void> {
  return runAndReport(criteria, flags, (progress) => simulate(plan, progress, signal));
}

/**
 * Calls `run`, prints the verdict, and writes the files that the flags ask for. Sets the exit code
 * if the run fails.
 */
export async function runAndReport(
  criteria: RunCriteria,
  flags: OutputFlags,
  run: (progress: ProgressLine) => Promise<RunRecord>,
): Promise<void> {
  checkWritable('--report', flags.report);
  checkWritable('--record', flags.record);
  const record = await withProgress(run);
  if (flags.record !== undefined) writeFileSync(flags.record, saveRun(record, criteria));
  const report = reportOf(record, criteria);
  if (flags.report !== undefined) writeFileSync(flags.report, runPage(report));
  console.log(flags.json ? jsonLine(report) : colouredVerdicts(reportText(report)));
  if (report.verdict !== 'pass') process.exitCode = EXIT_FAILED;
}
