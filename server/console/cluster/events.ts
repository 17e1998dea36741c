import { unitsText } from '../text/format.ts';
import { OUTAGE_MS_MIN, outageOf } from './outage.ts';
import { type ClusterStatus, isUnreachable } from './status.ts';

export interface ClusterEvent {
  readonly atMs: number;
  readonly text: string;
}

/**
 * A period in which a zone was lost or units could not commit. The charts shade it, labelled with
 * `name`.
 */
export interface Incident {
  readonly fromMs: number;
  readonly toMs: number;
  readonly name: string;
}

/**
 * A change in the cluster's status: the events at `atMs`, and the lost zones and outage from then
 * on.
 */
export interface StatusChange {
  readonly atMs: number;
  readonly events: readonly string[];
  readonly lostZones: readonly string[];
  readonly outage: string | null;
}

export function statusChangesOf(
  statuses: Iterable<{ atMs: number; picture: ClusterStatus }>,
): StatusChange[] {
  const changes: StatusChange[] = [];
  let before: ClusterStatus | null = null;
  for (const { atMs, picture } of statuses) {
    const outage = outageOf(picture);
    changes.push({
      atMs,
      events: before === null ? [] : describeChanges(before, picture),
      lostZones: picture.zones.filter(({ isLost }) => isLost).map(({ name }) => name),
      outage: outage && [outage.headline, ...outage.causes.map(({ text }) => text)].join(' '),
    });
    before = picture;
  }
  return changes;
}

/**
 * Turns status changes into the events of the "What happened" log, and the incidents that the
 * charts shade. Outages shorter than OUTAGE_MS_MIN are left out.
 */
export function eventLogOf(
  changes: readonly StatusChange[],
  nowMs: number,
): { events: ClusterEvent[]; incidents: Incident[] } {
  const events: ClusterEvent[] = [];
  const incidents: Incident[] = [];
  let reported: string | null = null;
  for (const [i, { atMs, lostZones, ...change }] of changes.entries()) {
    const endMs = change.outage && (changes.slice(i).find((one) => !one.outage)?.atMs ?? nowMs);
    const outage: string | null =
      endMs && (reported !== null || endMs - atMs >= OUTAGE_MS_MIN) ? change.outage : null;
    const texts = outage === reported ? [] : [outage ?? 'All units can commit again.'];
    events.push(...[...change.events, ...texts].map((text) => ({ atMs, text })));
    reported = outage;
    if (outage === null && lostZones.length === 0) continue;
    const name = outage === null ? `${lostZones.join(', ')} lost` : 'outage';
    const last = incidents.at(-1);
    const fromMs = last?.name === name && last.toMs === atMs ? incidents.pop()!.fromMs : atMs;
    incidents.push({ fromMs, toMs: changes[i + 1]?.atMs ?? nowMs, name });
  }
  return { events, incidents };
}

/**
 * Returns a sentence for each difference between two statuses of the cluster, such as "Zone hz1 is
 * lost."
 */
export function describeChanges(before: ClusterStatus, now: ClusterStatus): string[] {
  const events: string[] = [];
  for (const zone of now.zones) {
    const was = before.zones.find(({ name }) => name === zone.name);
    if (was === undefined) events.push(`Zone ${zone.name} was added.`);
    else if (was.isLost !== zone.isLost) {
      events.push(`Zone ${zone.name} is ${zone.isLost ? 'lost' : 'back'}.`);
      continue;
    } else if (was.drained !== zone.drained) {
      events.push(`Zone ${zone.name} is ${zone.drained ? 'drained' : 'restored'}.`);
    }
    for (const server of zone.servers) {
      const earlier = before.servers.find(({ id }) => id === server.id);
      if (earlier === undefined) events.push(`Server ${server.id} has joined zone ${zone.name}.`);
      else if (isUnreachable(earlier) !== isUnreachable(server))
        events.push(`Server ${server.id} is ${isUnreachable(server) ? server.state : 'back'}.`);
    }
  }
  for (const { id } of before.servers) {
    if (!now.servers.some((server) => server.id === id)) events.push(`Server ${id} was removed.`);
  }
  for (const { id, zone, leads } of now.servers) {
    const taken = leads.filter((unit) => before.units[unit - 1]?.leader !== id);
    if (taken.length > 0) events.push(`Server ${id} (${zone}) has taken over ${unitsText(taken)}.`);
  }
  return events;
}
