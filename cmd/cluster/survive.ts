import { Argument, type Command } from 'commander';
import type { EvenkeelClient, Survives, Topology } from '../../client/index.ts';
import { PROBE_MS_MAX } from '../../proto/arbiter.ts';
import { arbiterProblem } from '../../server/core/placement/request.ts';
import { coloured } from '../../tools/terminal/colour.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { printOut } from '../../tools/terminal/show.ts';
import { type ChangeFlags, changingLayout, MOVE_TIMEOUT_SECONDS, withChange } from './change.ts';
import { layoutReport, ruleText } from './layout-text.ts';
import { getViews } from './query-servers.ts';
import { isSettledIn, type PollState, unitsLeft, watchCluster } from './watch-cluster.ts';

/**
 * Default `--wait` of `survive`. It is long because the servers test a new arbiter (tie-breaker)
 * bucket before they respond.
 */
const WAIT_SECONDS = PROBE_MS_MAX / 1_000 + 20;

interface Flags extends ChangeFlags {
  readonly arbiter?: string;
}

export function register(program: Command): void {
  const loss = new Argument(
    '[loss]',
    'the loss to survive; without it, the current setting is shown',
  );
  withChange(
    program
      .command('survive')
      .addArgument(loss.choices(['zone', 'city']))
      .option(
        '--arbiter <url>',
        "with 'survive city': a bucket, as s3://BUCKET/PREFIX, that decides which of two cities continues alone when they lose contact",
      ),
    'all units have switched',
    MOVE_TIMEOUT_SECONDS,
    WAIT_SECONDS,
  ).action(async (survives: Survives | undefined, flags: Flags) => {
    const arbiter = arbiterOf(survives, flags);
    if (survives === undefined) show(await getViews(flags), flags);
    else await changingLayout(flags, (client) => change(client, survives, arbiter, flags));
  });
}

function arbiterOf(survives: Survives | undefined, { arbiter }: Flags): string | undefined {
  if (arbiter === undefined) return undefined;
  if (survives !== 'city') throw new MisuseError("--arbiter goes with 'survive city'");
  const url = arbiter.replace(/\/$/, '');
  const problem = arbiterProblem(url);
  if (problem !== null) throw new MisuseError(`--${problem}`);
  return url;
}

async function change(
  client: EvenkeelClient,
  survives: Survives,
  arbiter: string | undefined,
  flags: ChangeFlags,
) {
  const dropped = arbiter === undefined ? (await client.topology()).arbiter?.url : undefined;
  // Warn before the call, because under the four-eyes rule it throws `approval_needed`.
  if (dropped !== undefined) console.error(droppingText(dropped, survives));
  await client.survive(survives, { arbiter });
  const last = await awaitRule(client, survives, flags);
  const more = dropped === undefined ? {} : { droppedArbiter: dropped };
  if (last !== null) return show(last.views, flags, more);
  const text = "the units are switching: 'evenkeel survive' shows how many have";
  printOut(flags, { survives, ...more }, text);
}

function droppingText(url: string, survives: Survives): string {
  const effect =
    survives === 'city'
      ? 'the loss of either city stops the bank'
      : 'the loss of the first city may lose acknowledged writes';
  return `this change drops the arbiter ${url}: afterwards ${effect}, and 'promote --when-alone' does nothing. To keep it, run 'evenkeel survive city --arbiter ${url}'`;
}

/**
 * Waits until all units use the commit quorum rule `survives`: 'zone' if a commit needs 2 zones,
 * 'city' if it needs 2 cities. If the cluster has a tie-breaker between its cities (arbiter), also
 * waits until that has recorded that both cities take part. Returns the final state, or null at
 * once with `--background`.
 */
export function awaitRule(
  client: EvenkeelClient,
  survives: string,
  flags: ChangeFlags,
): Promise<PollState | null> {
  return watchCluster(
    client,
    flags,
    `units are switching to survive ${survives}`,
    (state) =>
      unitsLeft(
        state,
        'are left',
        (unit) =>
          state.registry.survives !== survives ||
          unit.latest?.survives !== survives ||
          !isSettledIn(state, unit),
      ) || arbiterLeft(state),
  );
}

function arbiterLeft({ registry: { arbiter } }: PollState): string {
  if (arbiter?.isChanging) return 'the former arbiter is being dropped';
  if (arbiter === undefined || arbiter.state === 'both') return '';
  return arbiter.problem === ''
    ? 'the arbiter has not yet recorded that the far server has every commit'
    : 'the arbiter does not answer';
}

function show(views: readonly Topology[], flags: ChangeFlags, more = {}): void {
  const layout = layoutReport(views);
  const { survives, unitsGoneOver, units, arbiter, warnings } = layout;
  const lines = [ruleText(layout), ...warnings.map((text) => coloured('yellow', text))];
  printOut(
    flags,
    { survives, unitsGoneOver, units: units.length, arbiter, warnings, ...more },
    lines.join('\n'),
  );
}
