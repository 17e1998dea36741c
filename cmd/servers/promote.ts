import type { Command } from 'commander';
import { type PromoteOptions, promote } from '../../tools/promote/promote.ts';
import { outcomeText, REASON_CHARS_MAX } from '../../tools/promote/text.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { Progress } from '../../tools/terminal/progress.ts';
import { timeText, toJson } from '../../tools/terminal/show.ts';

interface Flags {
  readonly config: string;
  readonly confirm?: string;
  readonly reason?: string;
  readonly json?: true;
}

/** Adds `promote`, which works on the files of a stopped server. */
export function register(program: Command): void {
  program
    .command('promote')
    .requiredOption('--config <file>', 'the configuration of the stopped server')
    .option('--confirm <code>', 'carry out the promotion whose report has this code')
    .option('--reason <text>', 'why, for the signed report; required with --confirm')
    .option('--json', 'print JSON')
    .action(run);
}

async function run(flags: Flags): Promise<void> {
  const confirm = confirmOf(flags);
  const progress = new Progress();
  const onStep = (step: string): void => progress.update(step);
  progress.step(confirm === undefined ? 'examining the server' : 'promoting the server');
  const outcome = await promote({ configFile: flags.config, confirm, onStep }).finally(() =>
    progress.stop(),
  );
  const { report, ...rest } = outcome;
  const resendFromTime = timeText(BigInt(report.resendFrom));
  const facts = { ok: true, ...rest, ...report, resendFromTime };
  console.log(flags.json ? toJson(facts) : outcomeText(outcome, flags.config));
}

function confirmOf({ confirm: code, reason }: Flags): PromoteOptions['confirm'] {
  if (code === undefined) {
    if (reason === undefined) return undefined;
    throw new MisuseError('--reason goes with --confirm; without both, promote prints the code');
  }
  if (reason === undefined || reason.trim() === '' || reason.length > REASON_CHARS_MAX) {
    throw new MisuseError(`--confirm needs a --reason of 1 to ${REASON_CHARS_MAX} characters`);
  }
  return { code, reason };
}
