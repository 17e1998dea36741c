import { writeFileSync } from 'node:fs';
import type { Command } from 'commander';
import { PlanError } from '../../sim/plan/error.ts';
import { parsePlan } from '../../sim/plan/parse.ts';
import type { RunPlan } from '../../sim/plan/plan.ts';
import { shrink } from '../../sim/plan/shrink.ts';
import { criteriaOf, reportOf } from '../../sim/report/report.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { type ProgressLine, withProgress } from '../../tools/terminal/progress.ts';
import { planFrom } from './plan-source.ts';
import { simulate } from './simulate.ts';

interface Flags {
  readonly output?: string;
}

/** Adds `drill shrink`, which minimizes a failing plan while the same check still fails. */
export function register(drill: Command): void {
  drill
    .command('shrink <seed-or-file>')
    .option('--output <file>', 'the file to write the smallest plan to (default: stdout)')
    .action((source: string, flags: Flags) =>
      interruptible((signal) => shrinkPlan(source, flags, signal)),
    );
}

async function shrinkPlan(source: string, flags: Flags, signal: AbortSignal): Promise<void> {
  await withProgress(async (progress) => {
    const failing = planFrom(source);
    const [check] = await failedChecks(failing, progress, signal);
    if (check === undefined) throw new FailedError(`${source} does not fail: nothing to shrink`);
    progress.note(`it fails: ${check}`);
    const smallest = await search(failing, check, progress, signal);
    const text = `${JSON.stringify(smallest, null, 2)}\n`;
    if (flags.output === undefined) process.stdout.write(text);
    else writeFileSync(flags.output, text);
  });
}

async function search(
  failing: RunPlan,
  check: string,
  progress: ProgressLine,
  signal: AbortSignal,
): Promise<RunPlan> {
  const found = shrink(failing);
  let step = found.next();
  while (step.done !== true) {
    const plan = step.value;
    const fails = isValid(plan) && (await failedChecks(plan, progress, signal)).includes(check);
    if (fails) progress.note(`still fails: ${sizeText(plan)}`);
    step = found.next(fails);
  }
  return step.value;
}

/**
 * Simulates the plan, and returns the names of the checks that failed. Safety violations come
 * first, because missed bounds may be their consequence.
 */
async function failedChecks(
  plan: RunPlan,
  progress: ProgressLine,
  signal: AbortSignal,
): Promise<string[]> {
  const record = await simulate(plan, progress, signal);
  const { checks } = reportOf(record, criteriaOf(plan, ''));
  const found = record.findings.map(({ check }) => check);
  const missed = checks.filter(({ pass }) => !pass).map(({ check }) => check);
  return [...new Set([...found, ...missed])];
}

function isValid(plan: RunPlan): boolean {
  try {
    parsePlan(plan);
    return true;
  } catch (error) {
    if (error instanceof PlanError) return false;
    throw error;
  }
}

function sizeText({ faults, durationMs, units, load }: RunPlan): string {
  return `${faults.length} faults, ${durationMs} ms, ${units} units, ${load.perSecond} requests a second`;
}
