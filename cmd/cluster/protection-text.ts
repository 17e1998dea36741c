import type { Topology } from '../../client/index.ts';
import {
  BACKUP_AGE_MS_MAX,
  earliestExpiries,
  zoneRoundTrips,
} from '../../server/console/wire/protection.ts';
import { timeText } from '../../server/system/tls/certificate.ts';
import { coloured } from '../../tools/terminal/colour.ts';
import { ageText } from '../../tools/terminal/show.ts';

/**
 * Returns the `status` lines on the round trips between zones, the last backup, drained zones and
 * expiring client certificates. Those that need the operator are yellow.
 */
export function protectionLines(views: readonly Topology[], nowMs = Date.now()): string[] {
  const drained = views.flatMap(({ zones }) => zones.filter((zone) => zone.drained));
  const warnings = [
    ...new Set(
      drained.map(
        ({ name }) =>
          `zone ${name} is drained, and leads no unit until 'evenkeel zone restore ${name}'`,
      ),
    ),
    ...earliestExpiries(views.flatMap(({ tls }) => tls?.expiringClients ?? [])).map(
      ({ name, untilMs }) =>
        `the certificate of ${name} ${untilMs < nowMs ? 'expired' : 'expires'} at ${timeText(untilMs)}: give that caller a new one`,
    ),
  ];
  return [
    ...roundTripLines(views),
    ...backupLines(views, nowMs),
    ...warnings.map((text) => coloured('yellow', text)),
  ];
}

function roundTripLines(views: readonly Topology[]): string[] {
  const trips = zoneRoundTrips(
    views.flatMap(({ servers }) => servers),
    views.map(({ serverId, timing }) => ({ serverId, roundTrips: timing?.roundTrips })),
  ).map(({ zones: [a, b], ms }) => `${a} to ${b} ${ms} ms`);
  return trips.length === 0 ? [] : [`round trips: ${trips.join(', ')}`];
}

function backupLines(views: readonly Topology[], nowMs: number): string[] {
  const times = views.flatMap(({ archive }) =>
    archive?.hasAuditLog ? [archive.lastBackupMs ?? 0] : [],
  );
  if (times.length === 0) return [];
  const lastMs = Math.max(...times);
  if (lastMs === 0) return ["last backup: none is known; 'evenkeel backup' makes one"];
  const line = `last backup: ${ageText(Math.max(0, nowMs - lastMs))} ago`;
  const isOverdue = nowMs - lastMs > BACKUP_AGE_MS_MAX;
  return [isOverdue ? coloured('yellow', `${line}: read the backup job's log`) : line];
}
