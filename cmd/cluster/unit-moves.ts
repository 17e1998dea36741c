import { type Command, Option } from 'commander';
import type {
  ApprovedChange,
  EvenkeelClient,
  LayoutPlan,
  Topology,
  UnitMove,
} from '../../client/index.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { printOut, table } from '../../tools/terminal/show.ts';
import {
  type ChangeFlags,
  changingLayout,
  MOVE_TIMEOUT_SECONDS,
  parseServerId,
  withChange,
} from './change.ts';
import { isSettledIn, type PollState, unitsLeft, watchCluster } from './watch-cluster.ts';

const UNIT_MAX = 65_535;

interface MoveFlags extends ChangeFlags {
  readonly from: string;
  readonly to: string;
}

interface PlaceFlags extends ChangeFlags {
  readonly zones?: string;
  readonly anywhere?: true;
}

interface BalanceFlags extends ChangeFlags {
  readonly apply?: true;
  readonly copies?: '3' | '5';
}

/** Adds `unit move`, `place`, `balance` and `keepers`, which change the placement of replicas. */
export function registerMoves(unit: Command): void {
  const moving = (command: Command) =>
    withChange(command, 'the replicas are in place', MOVE_TIMEOUT_SECONDS);
  moving(
    unit
      .command('move <unit>')
      .requiredOption('--from <server>', 'the server that gives up its replica')
      .requiredOption(
        '--to <server>',
        'the server that takes over the replica; it also becomes the leader if --from was the leader',
      ),
  ).action(move);
  moving(
    unit
      .command('place <unit>')
      .option('--zones <list>', 'the zones that may hold the unit, separated by commas')
      .addOption(new Option('--anywhere', 'allow the unit in any zone').conflicts('zones')),
  ).action(place);
  moving(
    unit
      .command('balance')
      .option('--apply', 'carry the plan out')
      .addOption(
        new Option('--copies <n>', 'replicas of each unit (default: unchanged)').choices([
          '3',
          '5',
        ]),
      ),
  ).action(balance);
  moving(unit.command('keepers <server> [other-server]')).action(keepers);
}

function move(unitText: string, flags: MoveFlags): Promise<void> {
  const unitId = parseWhole('unit', unitText, UNIT_MAX, 1);
  const [from, to] = [parseServerId('--from', flags.from), parseServerId('--to', flags.to)];
  return changingLayout(flags, async (client) => {
    const plan = await client.moveUnit(unitId, { from, to });
    const what = `unit ${unitId} moves from server ${from} to server ${to}`;
    const done = await awaitMoves(client, flags, what, plan);
    const text = done ? `unit ${unitId} has moved from server ${from} to server ${to}` : what;
    printOut(flags, { unitId, ...plan, done }, text);
  });
}

function place(unitText: string, flags: PlaceFlags): Promise<void> {
  const unitId = parseWhole('unit', unitText, UNIT_MAX, 1);
  if (flags.zones === undefined && flags.anywhere !== true)
    throw new MisuseError('give --zones, or --anywhere to allow the unit in any zone');
  const zones = flags.zones?.split(',').map((zone) => zone.trim()) ?? [];
  if (zones.includes(''))
    throw new MisuseError(`--zones takes names such as hz1,hz2,sh1, got '${flags.zones}'`);
  return changingLayout(flags, async (client) => {
    const plan = await client.placeUnit(unitId, zones);
    const done = await awaitMoves(client, flags, `unit ${unitId} goes to its zones`, plan);
    const limit = zones.length === 0 ? 'may live in any zone' : `is limited to ${zones.join(', ')}`;
    const moves = plan.moves.length === 0 ? '' : `${planText(plan, await client.topology())}\n`;
    printOut(flags, { unitId, zones, ...plan, done }, `${moves}unit ${unitId} ${limit}`);
  });
}

function balance(flags: BalanceFlags): Promise<void> {
  const applied = flags.apply === true;
  const copies = flags.copies && (Number(flags.copies) as 3 | 5);
  return changingLayout(flags, async (client) => {
    const before = await client.topology();
    const plan = await client.balanceUnits({ apply: applied, copies });
    const isEven = plan.moves.length === 0;
    if (!flags.json && !isEven) console.log(planText(plan, before));
    // Wait for all units, because the even distribution also depends on moves decided earlier.
    const all = before.units.map(({ id }) => id);
    const done = applied && (await awaitMoves(client, flags, 'units move', plan, all));
    const shown = isEven ? 'no unit needs another move' : 'nothing was changed: --apply does it';
    const carriedOut = done
      ? 'the units are distributed evenly'
      : "'evenkeel status' shows the moves";
    printOut(flags, { applied, ...plan, done }, applied ? carriedOut : shown);
  });
}

function keepers(one: string, other: string | undefined, flags: ChangeFlags): Promise<void> {
  const named = other === undefined ? [one].filter((text) => text !== 'none') : [one, other];
  const ids = named.map((text) => parseServerId('server', text));
  return changingLayout(flags, async (client) => {
    await client.setKeepers(ids);
    const text = await awaitFullReplicas(client, ids, flags);
    printOut(flags, { keepers: ids, done: flags.background !== true }, text);
  });
}

/**
 * The servers `ids` have just been assigned a replica of every unit. Waits until they have caught
 * up in all of them, unless `--background` is set, and returns a line that describes the outcome.
 */
export async function awaitFullReplicas(
  client: EvenkeelClient,
  ids: readonly number[],
  flags: ChangeFlags,
): Promise<string> {
  if (ids.length === 0) return 'there are no keepers: each server holds only its own units';
  const [who, s] = [serversText(ids), ids.length === 1 ? 's' : ''];
  const seen = await watchCluster(client, flags, `${who} get${s} all units`, (state) =>
    unitsLeft(
      state,
      'are missing',
      (unit) => !isSettledIn(state, unit) || ids.some((id) => !unit.caughtUp.includes(id)),
    ),
  );
  return `${who} ${seen === null ? `${s ? 'is' : 'are'} getting` : `hold${s}`} every unit`;
}

/**
 * Waits until the units `unitIds` have moved to the servers that `plan` assigns them, and returns
 * true. With `--background` it returns false at once.
 */
async function awaitMoves(
  client: EvenkeelClient,
  flags: ChangeFlags,
  what: string,
  plan: LayoutPlan,
  unitIds = plan.moves.map(({ unitId }) => unitId),
): Promise<boolean> {
  const state = await watchCluster(client, flags, what, movesLeft(plan, unitIds));
  return state !== null;
}

/**
 * Returns a function that checks, on each poll of the cluster, whether the units `unitIds` have
 * moved to their planned servers. That function returns progress text, or '' once all have. It
 * throws `move_superseded` if a later change has moved one of them elsewhere.
 */
export function movesLeft({ moves }: LayoutPlan | ApprovedChange, unitIds: readonly number[]) {
  const goals = new Map(moves.map(({ unitId, toServerIds }) => [unitId, toServerIds]));
  // The units seen with the new target. Until then, a different target may only mean that the
  // responding servers have not learned of the change yet.
  const seen = new Set<number>();
  return (state: PollState): string => {
    const left = state.units.filter((unit) => {
      if (!unitIds.includes(unit.id)) return false;
      const goal = goals.get(unit.id) ?? unit.goal;
      const hasGoal = goal.toSorted(ascending).join() === unit.goal.toSorted(ascending).join();
      if (hasGoal) seen.add(unit.id);
      else if (seen.has(unit.id) && isSettledIn(state, unit))
        throw new FailedError(
          `move_superseded: a later change has given unit ${unit.id} servers ${unit.goal.join(', ')}; look at 'evenkeel unit list'`,
        );
      return !hasGoal || !isSettledIn(state, unit);
    });
    return left.length === 0 ? '' : `${left.length} of ${unitIds.length} units under way`;
  };
}

function ascending(a: number, b: number): number {
  return a - b;
}

/** Formats a placement plan as a table with a row for each unit that changes. */
function planText({ moves, keepers }: LayoutPlan, { servers }: Pick<Topology, 'servers'>): string {
  const named = (ids: readonly number[]) =>
    ids.map((id) => `${id}:${servers.find((one) => one.id === id)?.zone ?? 'removed'}`).join(' ');
  const rows = moves.map((move) => [
    `${move.unitId}`,
    move.fromServerIds.length === 0 ? 'all servers' : named(move.fromServerIds),
    named(move.toServerIds),
    changeText(move),
  ]);
  const keep = keepers.length === 1 ? 'keeps' : 'keep';
  const kept = keepers.length === 0 ? [] : [`${serversText(keepers)} ${keep} every unit`];
  return [table([['unit', 'from', 'to (the first leads)', 'change'], ...rows]), ...kept].join('\n');
}

function serversText(ids: readonly number[]): string {
  return `server${ids.length === 1 ? '' : 's'} ${ids.join(' and ')}`;
}

function changeText({ fromServerIds: from, toServerIds: to }: UnitMove): string {
  if (from.length === 0) return 'is assigned to these servers; no data moves';
  const coming = to.filter((id) => !from.includes(id));
  const going = from.filter((id) => !to.includes(id));
  const changes = [
    ...(coming.length > 0 ? [`comes to ${coming.join(', ')}`] : []),
    ...(going.length > 0 ? [`leaves ${going.join(', ')}`] : []),
    ...(from[0] === to[0] ? [] : [`${to[0]} leads`]),
  ];
  return changes.join('; ') || 'another order';
}
