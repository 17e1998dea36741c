import { unitsText } from '../text/format.ts';
import { OUTAGE_MS_MIN, outageOf } from './outage.ts';
import { isAway, type Picture } from './picture.ts';

export interface News {
  readonly atMs: number;
  readonly text: string;
}

/**
 * A period in which a zone was lost or units could not commit. The charts shade it, labelled with
 * `name`.
 */
export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
  readonly name: string;
}

/**
 * A change in the cluster's status: the events at `atMs`, and the lost zones and outage from then
 * on.
 */
export interface Moment {
  readonly atMs: number;
  readonly news: readonly string[];
  readonly lostZones: readonly string[];
  readonly outage: string | null;
}

export function momentsOf(pictures: Iterable<{ atMs: number; picture: Picture }>): Moment[] {
  const moments: Moment[] = [];
  let before: Picture | null = null;
  for (const { atMs, picture } of pictures) {
    const outage = outageOf(picture);
    moments.push({
      atMs,
      news: before === null ? [] : newsOf(before, picture),
      lostZones: picture.zones.filter(({ isLost }) => isLost).map(({ name }) => name),
      outage: outage && [outage.headline, ...outage.causes.map(({ text }) => text)].join(' '),
    });
    before = picture;
  }
  return moments;
}

/**
 * Turns status changes into the events of the "What happened" log, and the incidents that the
 * charts shade. Outages shorter than OUTAGE_MS_MIN are left out.
 */
export function storyOf(
  moments: readonly Moment[],
  nowMs: number,
): { news: News[]; spans: Span[] } {
  const news: News[] = [];
  const spans: Span[] = [];
  let told: string | null = null;
  for (const [i, { atMs, lostZones, ...moment }] of moments.entries()) {
    const endMs = moment.outage && (moments.slice(i).find((one) => !one.outage)?.atMs ?? nowMs);
    const outage: string | null =
      endMs && (told !== null || endMs - atMs >= OUTAGE_MS_MIN) ? moment.outage : null;
    const texts = outage === told ? [] : [outage ?? 'All units can commit again.'];
    news.push(...[...moment.news, ...texts].map((text) => ({ atMs, text })));
    told = outage;
    if (outage === null && lostZones.length === 0) continue;
    const name = outage === null ? `${lostZones.join(', ')} lost` : 'outage';
    const last = spans.at(-1);
    const fromMs = last?.name === name && last.toMs === atMs ? spans.pop()!.fromMs : atMs;
    spans.push({ fromMs, toMs: moments[i + 1]?.atMs ?? nowMs, name });
  }
  return { news, spans };
}

/**
 * Returns a sentence for each difference between two statuses of the cluster, such as "Zone hz1 is
 * lost."
 */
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
