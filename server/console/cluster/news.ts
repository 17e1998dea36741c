import { unitsText } from '../text/format.ts';
import { isAway, type Picture } from './picture.ts';

/** Tells in sentences what has changed from one picture to the next. */
export function newsOf(before: Picture, now: Picture): string[] {
  const news: string[] = [];
  for (const zone of now.zones) {
    const was = before.zones.find(({ name }) => name === zone.name);
    if (was === undefined) news.push(`Zone ${zone.name} was added.`);
    else if (was.isLost !== zone.isLost) {
      news.push(`Zone ${zone.name} is ${zone.isLost ? 'lost' : 'back'}.`);
      continue;
    } else if (was.drained !== zone.drained) {
      news.push(`Zone ${zone.name} is ${zone.drained ? 'drained' : 'restored'}.`);
    }
    for (const server of zone.servers) {
      const earlier = before.servers.find(({ id }) => id === server.id);
      if (earlier === undefined) news.push(`Server ${server.id} has joined zone ${zone.name}.`);
      else if (isAway(earlier) !== isAway(server))
        news.push(`Server ${server.id} is ${isAway(server) ? server.state : 'back'}.`);
    }
  }
  for (const { id } of before.servers) {
    if (!now.servers.some((server) => server.id === id)) news.push(`Server ${id} was removed.`);
  }
  for (const { id, zone, leads } of now.servers) {
    const taken = leads.filter((unit) => before.units[unit - 1]?.leader !== id);
    if (taken.length > 0) news.push(`Server ${id} (${zone}) has taken over ${unitsText(taken)}.`);
  }
  return news;
}
