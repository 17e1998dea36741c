import { Argument, type Command } from 'commander';
import type { EvenkeelClient, Survives, Topology } from '../../client/index.ts';
import { coloured } from '../../tools/terminal/colour.ts';
import { askViews } from './ask-servers.ts';
import {
  type ChangeFlags,
  COPY_TIMEOUT_SECONDS,
  changingLayout,
  report,
  withChange,
} from './change.ts';
import { layoutReport, ruleText } from './layout-text.ts';
import { isSettledIn, type Look, unitsLeft, watchCluster } from './watch-cluster.ts';

export function register(program: Command): void {
  const loss = new Argument(
    '[loss]',
    'the loss to survive; without it, the current setting is shown',
  );
  withChange(
    program.command('survive').addArgument(loss.choices(['zone', 'city'])),
    'all units have switched',
    COPY_TIMEOUT_SECONDS,
  ).action(async (survives: Survives | undefined, flags: ChangeFlags) => {
    if (survives === undefined) show(await askViews(flags), flags);
    else await changingLayout(flags, (client) => change(client, survives, flags));
  });
}

async function change(client: EvenkeelClient, survives: Survives, flags: ChangeFlags) {
  await client.survive(survives);
  const last = await followRule(client, survives, flags);
  if (last !== null) show(last.views, flags);
  else
    report(flags, { survives }, `the units are switching: 'evenkeel survive' shows how many have`);
}

/** Waits until all units commit by the new rule. Gives null if it was told not to wait. */
export function followRule(
  client: EvenkeelClient,
  survives: string,
  flags: ChangeFlags,
): Promise<Look | null> {
  return watchCluster(client, flags, `units are switching to survive ${survives}`, (look) =>
    unitsLeft(
      look,
      'are left',
      (unit) =>
        look.registry.survives !== survives ||
        unit.latest?.survives !== survives ||
        !isSettledIn(look, unit),
    ),
  );
}

function show(views: readonly Topology[], flags: ChangeFlags): void {
  const layout = layoutReport(views);
  const { survives, unitsGoneOver, units, warnings } = layout;
  const lines = [ruleText(layout), ...warnings.map((text) => coloured('yellow', text))];
  report(flags, { survives, unitsGoneOver, units: units.length, warnings }, lines.join('\n'));
}
