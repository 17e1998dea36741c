import { type Command, Option } from 'commander';
import { createLogger } from '../../server/system/text/logger.ts';
import {
  type PromoteOptions,
  type PromotionOutcome,
  promote,
} from '../../tools/promote/promote.ts';
import { outcomeText, REASON_CHARS_MAX } from '../../tools/promote/text.ts';
import { AutoPromoter } from '../../tools/promote/when-alone.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseDuration } from '../../tools/terminal/parse.ts';
import { ProgressLine } from '../../tools/terminal/progress.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { timeText } from '../../tools/terminal/time.ts';

/**
 * Minimum value of `--when-alone`: how long a server in the remote city must hear from no other
 * server before it forces a failover to itself. In a mere network partition the primary city should
 * win, and it needs a few seconds to continue alone.
 */
const WHEN_ALONE_MS_MIN = 5_000;

interface Flags {
  readonly config: string;
  readonly confirm?: string;
  readonly reason?: string;
  readonly acceptLoss?: true;
  readonly ignoreArbiter?: true;
  readonly keepConfig?: true;
  readonly whenAlone?: string;
  readonly json?: true;
}

/**
 * Adds `promote`, which turns one surviving server into a new cluster after a disaster. It works on
 * the stopped server's files.
 */
export function register(program: Command): void {
  program
    .command('promote')
    .requiredOption('--config <file>', 'the configuration of the stopped server')
    .option('--json', 'print JSON')
    .optionsGroup('To promote by hand:')
    .option('--confirm <code>', 'carry out the promotion; a run without --confirm prints the code')
    .option('--reason <text>', 'your reason, for the signed report; required with --confirm')
    .option(
      '--accept-loss',
      'with an arbiter: promote although the first city may have committed without this server, so that acknowledged writes may be lost',
    )
    .option(
      '--ignore-arbiter',
      'promote without asking the arbiter, if its bucket is lost; if the first city still runs, both clusters may then book (split brain)',
    )
    .option(
      '--keep-config',
      'if the configuration is read-only: write the new one and the new secret into the data directory, for you to install',
    )
    .optionsGroup('To promote automatically:')
    .addOption(
      new Option(
        '--when-alone <time>',
        'with an arbiter: watch the running server, and promote it once it has heard from no other server for this time, such as 30s, but only if nothing would be lost',
      ).conflicts(['confirm', 'reason', 'acceptLoss', 'ignoreArbiter', 'keepConfig']),
    )
    .optionsGroup('Options:')
    .action(run);
}

async function run(flags: Flags): Promise<void> {
  if (flags.whenAlone !== undefined) return watch(flags, flags.whenAlone);
  const confirm = confirmOf(flags);
  const override = flags.ignoreArbiter ? 'ignore_arbiter' : flags.acceptLoss && 'accept_loss';
  const progress = new ProgressLine();
  const onStep = (step: string): void => progress.update(step);
  progress.step(confirm === undefined ? 'examining the server' : 'promoting the server');
  const { config: configFile, keepConfig } = flags;
  const options = { configFile, confirm, override, keepConfig, onStep } as const;
  const outcome = await promote(options).finally(() => progress.stop());
  print(outcome, flags);
}

async function watch(flags: Flags, time: string): Promise<void> {
  const aloneMs = parseDuration('--when-alone', time);
  if (aloneMs < WHEN_ALONE_MS_MIN) {
    const least = `${WHEN_ALONE_MS_MIN / 1_000}s`;
    throw new MisuseError(
      `--when-alone takes at least ${least}, so that the first city wins if only the link between the cities is cut`,
    );
  }
  const ending = new AbortController();
  for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, () => ending.abort());
  await new AutoPromoter({
    configFile: flags.config,
    aloneMs,
    log: createLogger('promote'),
    onPromoted: (outcome) => print(outcome, flags),
    signal: ending.signal,
  }).run();
}

function print(outcome: PromotionOutcome, flags: Flags): void {
  const { report, ...rest } = outcome;
  const resendFromTime = timeText(BigInt(report.resendFrom));
  const facts = { ok: true, ...rest, ...report, resendFromTime };
  console.log(flags.json ? toJson(facts) : outcomeText(outcome, flags.config, flags.keepConfig));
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
