import { writeFileSync } from 'node:fs';
import type { Command } from 'commander';
import { boundsFor } from '../../sim/drills/drill.ts';
import type { Plan } from '../../sim/plan/plan.ts';
import { jsonLine } from '../../sim/report/json.ts';
import { pageOf } from '../../sim/report/page/page.ts';
import { type Judged, reportOf } from '../../sim/report/report.ts';
import { saveRun } from '../../sim/report/saved.ts';
import { reportText } from '../../sim/report/terminal.ts';
import type { RunRecord } from '../../sim/run/record.ts';
import { colouredVerdicts } from '../../tools/terminal/colour.ts';
import { EXIT_FAILED } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { type Progress, withProgress } from '../../tools/terminal/progress.ts';
import { checkWritable } from './files.ts';
import { addPlanFlags, commandOf, drillOf, type PlanFlags, planOf } from './plan-flags.ts';
import { rehearse } from './rehearse.ts';

interface Flags extends PlanFlags, OutputFlags {}

/** These flags say how the verdict is given. */
export interface OutputFlags {
  readonly json?: true;
  readonly report?: string;
  readonly record?: string;
}

export function register(drill: Command): void {
  const command = drill.command('run <name>');
  addOutputFlags(addPlanFlags(command)).action((name: string, flags: Flags) =>
    interruptible((signal) => run(name, flags, signal)),
  );
}

export function addOutputFlags(command: Command): Command {
  return command
    .option('--json', 'print one line of JSON')
    .option('--report <file>', 'write an HTML report with charts')
    .option('--record <file>', "save a record of the run, for 'evenkeel drill report'");
}

async function run(name: string, flags: Flags, signal: AbortSignal): Promise<void> {
  const drill = drillOf(name);
  const plan = planOf(drill, flags);
  const judged = {
    hypothesis: drill.hypothesis,
    bounds: boundsFor(drill, plan.durationMs),
    again: commandOf(plan),
  };
  await runAndTell(plan, judged, flags, signal);
}

/** Runs the plan in the simulator and prints the verdict. */
export function runAndTell(
  plan: Plan,
  judged: Judged,
  flags: OutputFlags,
  signal: AbortSignal,
): Promise<void> {
  return tell(judged, flags, (progress) => rehearse(plan, progress, signal));
}

/** Runs a drill, and prints and saves its verdict. */
export async function tell(
  judged: Judged,
  flags: OutputFlags,
  run: (progress: Progress) => Promise<RunRecord>,
): Promise<void> {
  checkWritable('--report', flags.report);
  checkWritable('--record', flags.record);
  const record = await withProgress(run);
  if (flags.record !== undefined) writeFileSync(flags.record, saveRun(record, judged));
  const report = reportOf(record, judged);
  if (flags.report !== undefined) writeFileSync(flags.report, pageOf(report));
  console.log(flags.json ? jsonLine(report) : colouredVerdicts(reportText(report)));
  if (report.verdict !== 'pass') process.exitCode = EXIT_FAILED;
}
