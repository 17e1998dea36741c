import type { ServerFacts } from '../../server/node/process/inspect-server.ts';
import { type DoctorCheck, type DoctorFinding, ok, warn } from './finding.ts';

const HOUR_MS = 3_600_000;
/**
 * A disk or memory that will last fewer days gets a warning, once growth has been measured for an
 * hour. New machines take weeks to get, and programs must then send new customers to them.
 */
const DAYS_MIN = 90;
const GROW = 'move a unit, or grow into a spare unit';
const EXHAUSTED: Partial<Record<DoctorCheck, string>> = {
  memory: 'full, new accounts are refused (memory_full)',
  repair_space: 'too little to repair corrupt books',
};
const UNKNOWN = 'growth is not known yet: it takes a minute to measure';

type Forecast = NonNullable<ServerFacts['topology']['forecast']>;
type Days = 'diskDays' | 'memoryDays';
/**
 * A server's capacity forecast in either form: unknown days are -1 in the protobuf message, and
 * null in the client.
 */
type AnyForecast = Omit<Forecast, '$typeName' | Days | 'repairBytes' | 'repairDays'> &
  Readonly<Record<Days, number | null> & { repairBytes?: number; repairDays?: number | null }>;

/**
 * Reports how long a server's disk and memory will last, and how long it would take to fill a
 * replacement server. A server that can repair its books also reports the space for that.
 */
export function forecastFindings(forecast: AnyForecast): DoctorFinding[] {
  const { measuredMs, accounts, accountsMax, replicaSeconds, repairBytes } = forecast;
  const known = (days: number | null = null): number | null => (days === -1 ? null : days);
  const diskDays = known(forecast.diskDays);
  const span = durationText(measuredMs / 1_000);
  const lasting = (
    check: DoctorCheck,
    what: string,
    days: number | null,
    hint: string,
  ): DoctorFinding => {
    let text = measuredMs === 0 ? UNKNOWN : `no growth in the last ${span}`;
    if (days !== null) text = `lasts ${daysText(days)} at the growth of the last ${span}`;
    if (days === 0) text = EXHAUSTED[check] ?? 'full';
    const isShort = days === 0 || (days !== null && days < DAYS_MIN && measuredMs >= HOUR_MS);
    const message = `${text} (${what})`;
    return { ...(isShort ? warn(check, message, hint) : ok(check, message)), days };
  };
  const perDay = diskDays ? `, ${bytesText(forecast.diskBytesPerDay)} more a day` : '';
  const disk = `${bytesText(forecast.diskRoomBytes)} available${perDay}`;
  const memory = `${count(accounts)} of ${count(accountsMax)} accounts in ${bytesText(forecast.memoryBytes)}`;
  const rate = forecast.isReplicaRateMeasured ? 'the measured rate' : 'an assumed rate';
  const replica = `takes about ${durationText(replicaSeconds)} (${bytesText(forecast.replicaBytes)} at ${rate})`;
  const diskHint = `enlarge the disk, archive old rows, ${GROW}`;
  const repair = `a repair needs ${bytesText(repairBytes ?? 0)}`;
  return [
    lasting('disk_growth', disk, diskDays, diskHint),
    ...(repairBytes ? [lasting('repair_space', repair, known(forecast.repairDays), diskHint)] : []),
    lasting(
      'memory',
      memory,
      known(forecast.memoryDays),
      `add memory and restart the server, ${GROW}`,
    ),
    { ...ok('new_replica', replica), seconds: replicaSeconds },
  ];
}

function count(value: number): string {
  return Math.floor(value).toLocaleString('en-US');
}

function daysText(days: number): string {
  if (days > 3_650) return 'more than 10 years';
  return days < 2 ? durationText(days * 86_400) : `${count(days)} days`;
}

export function durationText(seconds: number): string {
  if (seconds < 120) return `${Math.ceil(seconds)} s`;
  if (seconds < 7_200) return `${Math.round(seconds / 60)} min`;
  return seconds < 172_800 ? `${Math.round(seconds / 3_600)} h` : `${count(seconds / 86_400)} days`;
}

export function bytesText(bytes: number): string {
  const power = Math.min(4, Math.floor(Math.log10(Math.max(1, bytes)) / 3));
  return `${Number((bytes / 1_000 ** power).toPrecision(3))} ${['B', 'kB', 'MB', 'GB', 'TB'][power]}`;
}
