import { unitsText } from '../text/format.ts';
import { type ClusterStatus, isUnreachable, type ServerStatus, type UnitStatus } from './status.ts';

/**
 * How long units must be unable to commit before it counts as an outage. Elections and leader
 * changes end sooner.
 */
export const OUTAGE_MS_MIN = 1_500;

/** A description, for the banner, of a state in which some or all units cannot commit. */
export interface Outage {
  readonly headline: string;
  /** For each cause, a sentence and the section of the manual that says what to do. */
  readonly causes: readonly { readonly text: string; readonly page: string }[];
}

export const TROUBLESHOOT = 'docs/operate/troubleshoot.md';

const SECTIONS = {
  'no majority': '#most-servers-are-gone',
  'disk full': '#a-disk-is-full',
  'audit log behind': '#an-audit-log-differs-or-has-stopped',
  'no leader': '#a-server-or-a-zone-is-down',
} as const;

type Cause = keyof typeof SECTIONS;

/**
 * Returns the outage, or null if all units can commit. It goes by leaders, voters and paused
 * replicas instead of throughput, so an idle cluster has no outage.
 */
export function outageOf(picture: ClusterStatus): Outage | null {
  const away = picture.servers.filter(isUnreachable);
  const byCause = Map.groupBy(picture.units, (unit) => causeOf(unit, away));
  const stopped = picture.units.filter((unit) => causeOf(unit, away) !== null);
  if (stopped.length === 0) return null;
  const count = picture.units.length;
  return {
    headline:
      stopped.length === count
        ? 'The bank books nothing: no unit can commit.'
        : `Part of the bank books nothing: ${stopped.length} of ${count} units cannot commit.`,
    causes: [...byCause].flatMap(([cause, units]) =>
      cause === null
        ? []
        : { text: textOf(cause, units, picture), page: `${TROUBLESHOOT}${SECTIONS[cause]}` },
    ),
  };
}

function causeOf(unit: UnitStatus, away: readonly ServerStatus[]): Cause | null {
  const { leader, voters, standstills } = unit;
  const present = voters.filter((id) => !away.some((server) => server.id === id));
  const isMajority = (some: readonly number[]) => 2 * some.length > voters.length;
  // A leader without a majority steps down, so a unit that still has one must have changed its
  // voters.
  if (!leader && voters.length > 0 && !isMajority(present)) return 'no majority';
  const writing = present.filter((id) => standstills.get(id) !== 'disk full');
  if (writing.length < present.length && !isMajority(writing)) return 'disk full';
  const standstill = standstills.get(leader ?? 0);
  if (standstill === 'disk full' || standstill === 'audit log behind') return standstill;
  return leader === 0 ? 'no leader' : null;
}

function textOf(cause: Cause, units: readonly UnitStatus[], { servers }: ClusterStatus): string {
  const which = unitsText(units.map(({ id }) => id));
  const serversWith = (has: (unit: UnitStatus, server: ServerStatus) => boolean) =>
    serversText(servers.filter((server) => units.some((unit) => has(unit, server))));
  switch (cause) {
    case 'no majority': {
      const gone = serversWith(
        ({ voters }, server) => isUnreachable(server) && voters.includes(server.id),
      );
      return `Most servers of ${which} are gone: ${gone} cannot be reached, and a commit needs a majority.`;
    }
    case 'disk full': {
      const full = serversWith(({ standstills }, { id }) => standstills.get(id) === cause);
      return `The disk is full on ${full}, which stops ${which}.`;
    }
    case 'audit log behind':
      return `The audit log is too far behind, which stops ${which} until it has caught up.`;
    case 'no leader':
      return `No leader has been elected for ${which}.`;
  }
}

function serversText(servers: readonly ServerStatus[]): string {
  const ids = servers.map(({ id }) => id);
  if (ids.length === 1) return `server ${ids[0]}`;
  return `servers ${ids.slice(0, -1).join(', ')} and ${ids.at(-1)}`;
}
