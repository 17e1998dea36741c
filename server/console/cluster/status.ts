import type { MemberMetrics, ReplicaMetrics, ServerMetrics, ZoneMetrics } from '../wire/metrics.ts';
import type { ServerRates, ServerReport } from './report.ts';

/**
 * A server's reachability:
 * - `up`: it answers this page, and is not cut off.
 * - `heard`: it doesn't answer this page, but other servers hear from it.
 * - `cut off`: it answers this page, but neither hears nor is heard by other servers.
 * - `lost`: it doesn't answer this page, and no server that does hears from it.
 */
export type ServerState = 'up' | 'heard' | 'cut off' | 'lost';

export interface ServerStatus extends Omit<MemberMetrics, 'isHeard'> {
  readonly state: ServerState;
  /** The server's latest metrics, or null if it doesn't answer this page. */
  readonly figures: ServerMetrics | null;
  /**
   * Rates between the last two polls. Null if the server doesn't answer, or has answered only once.
   */
  readonly rates: ServerRates | null;
  /**
   * The units of which the server had a replica when it last answered. If it never has, the units
   * that it leads.
   */
  readonly holds: readonly number[];
  readonly leads: readonly number[];
}

export interface ZoneStatus extends ZoneMetrics {
  readonly servers: readonly ServerStatus[];
  readonly isLost: boolean;
}

/**
 * One unit's status, merged from its replicas on the servers that answer. Each lag is the worst
 * among them.
 */
export interface UnitStatus {
  readonly id: number;
  readonly isSpare: boolean;
  /**
   * The leader's server id: 0 if there is no leader, and null if no server with a replica answers.
   */
  readonly leader: number | null;
  readonly term: number;
  readonly voters: readonly number[];
  /**
   * Why a server has paused this unit (`disk full` or `audit log behind`), by server id. Servers
   * that have not are absent.
   */
  readonly standstills: ReadonlyMap<number, string>;
  /** Whether a replica reports that the unit has no accounts, and none reports otherwise. */
  readonly isEmpty: boolean;
  readonly epoch: number;
  readonly transfersPerSecond: number;
  readonly crossings: number;
  readonly oldestCrossingMs: number;
  readonly replicaLag: number;
  readonly booksLag: number;
  readonly auditBehind: number;
  readonly unsignedMs: number;
}

/** The status of the whole cluster, merged from the metrics of all servers that answer. */
export interface ClusterStatus {
  /**
   * The metrics of the server with the best view of the cluster registry. Zones, members and
   * settings come from it.
   */
  readonly registry: ServerMetrics;
  readonly zones: readonly ZoneStatus[];
  readonly servers: readonly ServerStatus[];
  readonly units: readonly UnitStatus[];
}

export function isUnreachable({ state }: Pick<ServerStatus, 'state'>): boolean {
  return state === 'lost' || state === 'cut off';
}

/**
 * Merges the servers' latest reports, keyed by server id, into the cluster's status. Returns null
 * if no server answers.
 */
export function clusterStatusOf(reports: ReadonlyMap<number, ServerReport>): ClusterStatus | null {
  const fresh = [...reports.values()].filter(({ isFresh }) => isFresh);
  const views = fresh.map(({ figures }) => figures);
  const registry = views.toSorted((a, b) => registryRank(b) - registryRank(a))[0];
  if (registry === undefined) return null;
  const states = new Map(registry.members.map(({ id }) => [id, stateOf(id, views)]));
  const replicas = Map.groupBy(
    views.flatMap((view) => view.replicas.map((replica) => replicaOn(view, replica))),
    ({ unit }) => unit,
  );
  const units = Array.from({ length: registry.unitCount }, (_, i) =>
    unitOf(i + 1, replicas.get(i + 1) ?? [], registry, states, fresh),
  );
  const servers = registry.members.map((member): ServerStatus => {
    const report = reports.get(member.id);
    const leads = units.filter(({ leader }) => leader === member.id).map(({ id }) => id);
    return {
      ...member,
      state: states.get(member.id)!,
      figures: report?.isFresh ? report.figures : null,
      rates: report?.isFresh ? report.rates : null,
      holds: report?.figures.replicas.map(({ unit }) => unit) ?? leads,
      leads,
    };
  });
  const zones = registry.zones.map((zone) => {
    const own = servers.filter((server) => server.zone === zone.name);
    return { ...zone, servers: own, isLost: own.length > 0 && own.every(isUnreachable) };
  });
  return { registry, zones, servers, units };
}

/**
 * Ranks how current a server's view of the cluster registry is: 3 for the registry's leader, 2 if
 * it knows the leader, 1 if it doesn't, and 0 if it has not read the registry yet.
 */
function registryRank({ serverId, registryLeader, zones }: ServerMetrics): number {
  if (registryLeader === serverId) return 3;
  return registryLeader === 0 ? Math.min(zones.length, 1) : 2;
}

function stateOf(id: number, views: readonly ServerMetrics[]): ServerState {
  const others = views.filter(({ serverId }) => serverId !== id);
  const isHeard = others.some(({ members }) => members.some((one) => one.id === id && one.isHeard));
  const own = views.find(({ serverId }) => serverId === id);
  if (own === undefined) return isHeard ? 'heard' : 'lost';
  const hearsSome = own.members.some((one) => one.isHeard);
  return isHeard || hearsSome || others.length === 0 ? 'up' : 'cut off';
}

interface ServerReplica extends ReplicaMetrics {
  readonly server: number;
  readonly voters: readonly number[] | undefined;
}

function replicaOn({ serverId, voters }: ServerMetrics, replica: ReplicaMetrics): ServerReplica {
  return { ...replica, server: serverId, voters: voters?.[replica.unit - 1] };
}

function unitOf(
  id: number,
  replicas: readonly ServerReplica[],
  registry: ServerMetrics,
  states: ReadonlyMap<number, ServerState>,
  fresh: readonly ServerReport[],
): UnitStatus {
  const most = (of: (replica: ReplicaMetrics) => number) => Math.max(0, ...replicas.map(of));
  const term = most((replica) => replica.term);
  const named =
    replicas.find((replica) => replica.term === term && replica.leader !== 0)?.leader ?? 0;
  const leader = isUnreachable({ state: states.get(named) ?? 'lost' }) ? 0 : named;
  const commit = most((replica) => replica.commit);
  // A lagging replica still shows cross-unit transfers that ended long ago.
  const newest = replicas.toSorted((a, b) => b.applied - a.applied)[0];
  return {
    id,
    leader: newest === undefined ? null : leader,
    term,
    voters: newest?.voters ?? registry.voters?.[id - 1] ?? [...states.keys()],
    standstills: new Map(
      replicas.flatMap(({ server, standstill }) => (standstill ? [[server, standstill]] : [])),
    ),
    isSpare: id > registry.unitCount - (registry.spareUnits ?? 0),
    isEmpty:
      replicas.some((replica) => replica.hasAccounts === false) &&
      !replicas.some((replica) => replica.hasAccounts),
    epoch: newest?.epoch ?? 0,
    transfersPerSecond: fresh.reduce((sum, { rates }) => sum + (rates?.transfers.get(id) ?? 0), 0),
    crossings: newest?.crossings ?? 0,
    oldestCrossingMs: newest?.oldestCrossingMs ?? 0,
    replicaLag: most((replica) => commit - replica.applied),
    booksLag: most((replica) => replica.applied - replica.books),
    auditBehind: most((replica) => replica.auditBehind),
    unsignedMs: most((replica) => replica.unsignedMs),
  };
}
