import type { Command } from 'commander';
import type { EvenkeelClient, ZoneSettings } from '../../client/index.ts';
import { LEADER_WEIGHT_MAX } from '../../server/core/limits.ts';
import { registryViewOf, unitPlacements } from '../../tools/cluster/unit-placements.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { printOut, table, toJson } from '../../tools/terminal/show.ts';
import type { ListFlags } from '../options/list.ts';
import { asList } from '../options/list.ts';
import { type ChangeFlags, changingLayout, withChange } from './change.ts';
import { type ConnectionFlags, withClient, withConnection, withServers } from './connect.ts';
import { shareText } from './layout-text.ts';
import { getViews } from './query-servers.ts';
import type { ServersFlags } from './servers-flags.ts';
import { watchCluster } from './watch-cluster.ts';
import { handOversLeft, leadersDueIn, unitsLedIn, zoneServers } from './zone-leaders.ts';

const TIMEOUT_SECONDS = '600';
const MOVED = 'the leaders have moved';
const WEIGHT = `the zone's share of the leaders, 0 to ${LEADER_WEIGHT_MAX}; with 0 it leads only when no other zone can`;

interface AddFlags extends ConnectionFlags {
  readonly city: string;
  readonly leaderWeight: number;
}

export function register(program: Command): void {
  const zone = program.command('zone');
  withServers(asList(zone.command('list'))).action(printZones);
  withConnection(
    zone
      .command('add <zone>')
      .requiredOption('--city <name>', "the zone's city; zones in one city are close to each other")
      .option('--leader-weight <n>', WEIGHT, parseWeight, 0),
  ).action((name: string, flags: AddFlags) =>
    changingLayout(flags, (client) => add(client, name, flags)),
  );
  withChange(
    zone
      .command('set <zone>')
      .option('--city <name>', "the zone's city; zones in one city are close to each other")
      .option('--leader-weight <n>', WEIGHT, parseWeight),
    MOVED,
    TIMEOUT_SECONDS,
  ).action((name: string, flags: ChangeFlags & ZoneSettings) => {
    if (flags.city === undefined && flags.leaderWeight === undefined)
      throw new MisuseError('give --leader-weight, or --city');
    return changingLayout(flags, (client) => set(client, name, flags));
  });
  withConnection(zone.command('remove <zone>')).action((name: string, flags: ConnectionFlags) =>
    changingLayout(flags, async (client) => {
      await client.removeZone(name);
      printOut(flags, { zone: name, removed: true }, `zone ${name} is removed`);
    }),
  );
  withChange(zone.command('drain <zone>'), MOVED, TIMEOUT_SECONDS).action(
    (name: string, flags: ChangeFlags) => withClient(flags, (client) => drain(client, name, flags)),
  );
  withChange(zone.command('restore <zone>'), MOVED, TIMEOUT_SECONDS).action(
    (name: string, flags: ChangeFlags) =>
      withClient(flags, (client) => restore(client, name, flags)),
  );
}

function parseWeight(text: string): number {
  return parseWhole('--leader-weight', text, LEADER_WEIGHT_MAX);
}

async function add(client: EvenkeelClient, zone: string, flags: AddFlags): Promise<void> {
  const { city, leaderWeight } = flags;
  await client.addZone({ name: zone, city, leaderWeight });
  const text = `zone ${zone} in ${city} is added, with leader weight ${leaderWeight}: 'evenkeel member add' gives it servers`;
  printOut(flags, { zone, city, leaderWeight }, text);
}

async function set(
  client: EvenkeelClient,
  zone: string,
  flags: ChangeFlags & ZoneSettings,
): Promise<void> {
  const { city, leaderWeight } = flags;
  await client.setZone(zone, { city, leaderWeight });
  if (leaderWeight !== undefined) {
    await watchCluster(client, flags, 'leaders follow the weights', (state) =>
      state.registry.zones.some((one) => one.name === zone && one.leaderWeight === leaderWeight)
        ? handOversLeft(state)
        : 'the new weight is not in effect yet',
    );
  }
  const changes = [
    ...(city === undefined ? [] : [`is in ${city}`]),
    ...(leaderWeight === undefined ? [] : [`has leader weight ${leaderWeight}`]),
  ];
  printOut(flags, { zone, city, leaderWeight }, `zone ${zone} ${changes.join(' and ')}`);
}

async function drain(client: EvenkeelClient, zone: string, flags: ChangeFlags): Promise<void> {
  await client.drainZone(zone);
  await watchCluster(client, flags, `leaders leave ${zone}`, (state) => {
    const { units, registry } = state;
    const here = unitsLedIn(state, zone);
    const registryHere = zoneServers(registry, zone).includes(registry.registryLeaderServerId);
    const areLed = units.every(({ latest }) => (latest?.leaderServerId ?? 0) !== 0);
    if (here === 0 && areLed && !registryHere) return '';
    return `${here} of ${units.length} units${registryHere ? ', and the registry,' : ''} are led there`;
  });
  const text =
    flags.background === true
      ? `zone ${zone} is drained: its servers may be stopped once 'evenkeel zone list' shows that it leads nothing`
      : `zone ${zone} leads nothing: its servers may be stopped`;
  printOut(flags, { zone, drained: true }, text);
}

async function restore(client: EvenkeelClient, zone: string, flags: ChangeFlags): Promise<void> {
  await client.restoreZone(zone);
  await watchCluster(client, flags, `leaders move back to ${zone}`, (state) => {
    const here = unitsLedIn(state, zone);
    const due = leadersDueIn(state, zone);
    return here >= due ? '' : `${here} of ${due} units are led there`;
  });
  printOut(flags, { zone, drained: false }, `zone ${zone} is back`);
}

async function printZones(flags: ServersFlags & ListFlags): Promise<void> {
  const views = await getViews(flags);
  const state = { registry: registryViewOf(views), units: unitPlacements(views) };
  const zones = state.registry.zones.map(({ name, city, leaderWeight, drained }) => {
    const serverIds = zoneServers(state.registry, name);
    const held = state.units.filter(({ holders }) => holders.some((id) => serverIds.includes(id)));
    const led = held.filter(({ latest }) => serverIds.includes(latest?.leaderServerId ?? 0));
    const units = {
      holds: held.length,
      leads: unitsLedIn(state, name),
      spareUnitsLed: led.filter(({ isSpare }) => isSpare).length,
      transferShare: led.reduce((sum, { transferShare }) => sum + transferShare, 0),
    };
    return { zone: name, city, leaderWeight, drained, serverIds, ...units };
  });
  if (flags.jsonl) {
    for (const zone of zones) console.log(toJson(zone));
    return;
  }
  const anySpare = state.units.some(({ isSpare }) => isSpare);
  const rows = zones.map(
    ({ zone, city, leaderWeight, drained, serverIds, holds, leads, ...load }) => [
      zone,
      city || '?',
      `${leaderWeight}${drained ? ', drained' : ''}`,
      serverIds.join(' ') || 'none',
      `${holds}`,
      `${leads}`,
      ...(anySpare ? [`${load.spareUnitsLed}`, shareText([load])] : []),
    ],
  );
  const header = ['zone', 'city', 'leader weight', 'servers', 'holds units', 'leads'];
  if (anySpare) header.push('leads spare', 'transfers since start');
  printOut(flags, { zones }, table([header, ...rows]));
}
