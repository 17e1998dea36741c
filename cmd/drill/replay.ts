import type { Command } from 'commander';
import { COMMAND } from '../../package/command.ts';
import { criteriaOf } from '../../sim/report/report.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { planFrom } from './plan-source.ts';
import { addOutputFlags, type OutputFlags, simulateAndReport } from './run.ts';

/** Adds `drill replay`, which simulates the random plan of a seed, or a plan from a file. */
export function register(drill: Command): void {
  const command = drill.command('replay <seed-or-file>').option('--json', 'print one line of JSON');
  addOutputFlags(command).action((source: string, flags: OutputFlags) =>
    interruptible(async (signal) => {
      const plan = planFrom(source);
      const criteria = criteriaOf(plan, `${COMMAND} drill replay ${source}`);
      await simulateAndReport(plan, criteria, flags, signal);
    }),
  );
}
