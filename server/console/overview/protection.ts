import type { ClusterStatus } from '../cluster/status.ts';
import type { Markup } from '../parts/html.ts';
import { type Tile, tiles } from '../parts/widgets.ts';
import type { Formatter } from '../text/format.ts';
import type { ServerMetrics } from '../wire/metrics.ts';
import { BACKUP_AGE_MS_MAX, earliestExpiries, zoneRoundTrips } from '../wire/protection.ts';

/** Renders the tiles on the last backup, client certificates, drained zones and round trips. */
export function protectionTiles(picture: ClusterStatus, format: Formatter): Markup {
  const reports = picture.servers.flatMap(({ figures }) => figures ?? []);
  const drained = picture.zones.filter((zone) => zone.drained).map(({ name }) => name);
  const trips = zoneRoundTrips(picture.servers, reports).sort((a, b) => b.ms - a.ms);
  return tiles([
    backupTile(reports, format),
    clientsTile(reports, format),
    drained.length === 0
      ? { name: 'Drained zones', value: 'none', about: 'all may lead' }
      : { name: 'Drained zones', value: drained.join(', '), about: 'lead no unit', tone: 'warn' },
    {
      name: 'Longest round trip',
      value: trips[0] === undefined ? '–' : format.duration(trips[0].ms),
      about: trips.map(({ zones: [a, b], ms }) => `${a} to ${b} ${format.duration(ms)}`).join(', '),
    },
  ]);
}

function backupTile(reports: readonly ServerMetrics[], format: Formatter): Tile {
  const name = 'Last backup';
  const lastMs = Math.max(0, ...reports.map(({ lastBackupMs = 0 }) => lastBackupMs));
  if (lastMs === 0) return { name, value: 'none', about: 'no server knows of one' };
  const ageMs = Math.max(0, Date.now() - lastMs);
  return {
    name,
    value: `${format.duration(ageMs)} ago`,
    about: `on ${format.day(lastMs)}`,
    tone: ageMs > BACKUP_AGE_MS_MAX ? 'warn' : undefined,
  };
}

function clientsTile(reports: readonly ServerMetrics[], format: Formatter): Tile {
  const name = 'Client certificates';
  const due = earliestExpiries(reports.flatMap(({ expiringClients = [] }) => expiringClients));
  if (due[0] === undefined) return { name, value: 'none due', about: 'for renewal' };
  return {
    name,
    value: `${format.count(due.length)} due`,
    about: `${due[0].name} expires on ${format.day(due[0].untilMs)}`,
    tone: 'warn',
  };
}
