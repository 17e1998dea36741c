import { registryViewOf, unitPlaces } from '../../live/checks/unit-places.ts';
import { table, toJson } from '../../tools/terminal/show.ts';
import type { ListFlags } from '../options/list.ts';
import { askViews } from './ask-servers.ts';
import type { ServersFlags } from './connect.ts';
import { serversIn, unitsLedIn } from './zone-leaders.ts';

export async function printZones(flags: ServersFlags & ListFlags): Promise<void> {
  const views = await askViews(flags);
  const look = { registry: registryViewOf(views), units: unitPlaces(views) };
  const zones = look.registry.zones.map(({ name, city, leaderWeight, drained }) => {
    const serverIds = serversIn(look.registry, name);
    const held = look.units.filter(({ holders }) => holders.some((id) => serverIds.includes(id)));
    const units = { holds: held.length, leads: unitsLedIn(look, name) };
    return { zone: name, city, leaderWeight, drained, serverIds, ...units };
  });
  if (flags.jsonl) {
    for (const zone of zones) console.log(toJson(zone));
    return;
  }
  const rows = zones.map(({ zone, city, leaderWeight, drained, serverIds, holds, leads }) => [
    zone,
    city || '?',
    `${leaderWeight}${drained ? ', drained' : ''}`,
    serverIds.join(' ') || 'none',
    `${holds}`,
    `${leads}`,
  ]);
  const header = ['zone', 'city', 'leader weight', 'servers', 'holds units', 'leads'];
  console.log(flags.json ? toJson({ zones }) : table([header, ...rows]));
}
