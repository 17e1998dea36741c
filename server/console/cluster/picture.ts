import type { Figures, MemberFigures, ReplicaFigures, ZoneFigures } from '../wire/figures.ts';
import type { Rates, Report } from './report.ts';

/**
 * A server that is `heard` works, by the word of others, but tells this page nothing itself. One
 * that is `cut off` answers the page, but no other server hears it.
 */
export type ServerState = 'up' | 'heard' | 'cut off' | 'lost';

export interface ServerPicture extends Omit<MemberFigures, 'isHeard'> {
  readonly state: ServerState;
  /** Both are null unless the server answers. */
  readonly figures: Figures | null;
  readonly rates: Rates | null;
  /** The server has a copy of these units, or had when it last told. */
  readonly holds: readonly number[];
  readonly leads: readonly number[];
}

export interface ZonePicture extends ZoneFigures {
  readonly servers: readonly ServerPicture[];
  readonly isLost: boolean;
}

/** Each lag is that of the copy that lags most, of those on servers that answer. */
export interface UnitPicture {
  readonly id: number;
  /** This is 0 if nobody leads, and null if no server with a copy answers. */
  readonly leader: number | null;
  readonly term: number;
  readonly voters: readonly number[];
  /** Says for each server that books nothing of the unit why that is. */
  readonly standstills: ReadonlyMap<number, string>;
  /** True if a replica says that the unit has no account, and none says otherwise. */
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

/** What the views of all servers come to. */
export interface Picture {
  /** Zones, members and rules are as this server has them. */
  readonly registry: Figures;
  readonly zones: readonly ZonePicture[];
  readonly servers: readonly ServerPicture[];
  readonly units: readonly UnitPicture[];
}

export function isAway({ state }: Pick<ServerPicture, 'state'>): boolean {
  return state === 'lost' || state === 'cut off';
}

/** `reports` are by server. Gives null if none of them answers. */
export function pictureOf(reports: ReadonlyMap<number, Report>): Picture | null {
  const fresh = [...reports.values()].filter(({ isFresh }) => isFresh);
  const views = fresh.map(({ figures }) => figures);
  const registry = views.toSorted((a, b) => standing(b) - standing(a))[0];
  if (registry === undefined) return null;
  const states = new Map(registry.members.map(({ id }) => [id, stateOf(id, views)]));
  const copies = Map.groupBy(
    views.flatMap((view) => view.replicas.map((replica) => heldBy(view, replica))),
    ({ unit }) => unit,
  );
  const units = Array.from({ length: registry.unitCount }, (_, i) =>
    unitOf(i + 1, copies.get(i + 1) ?? [], registry, states, fresh),
  );
  const servers = registry.members.map((member): ServerPicture => {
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
    return { ...zone, servers: own, isLost: own.length > 0 && own.every(isAway) };
  });
  return { registry, zones, servers, units };
}

/** The registry's leader knows best, and a server that has not read the registry yet least. */
function standing({ serverId, registryLeader, zones }: Figures): number {
  if (registryLeader === serverId) return 3;
  return registryLeader === 0 ? Math.min(zones.length, 1) : 2;
}

function stateOf(id: number, views: readonly Figures[]): ServerState {
  const others = views.filter(({ serverId }) => serverId !== id);
  const isHeard = others.some(({ members }) => members.some((one) => one.id === id && one.isHeard));
  const own = views.find(({ serverId }) => serverId === id);
  if (own === undefined) return isHeard ? 'heard' : 'lost';
  const hearsSome = own.members.some((one) => one.isHeard);
  return isHeard || hearsSome || others.length === 0 ? 'up' : 'cut off';
}

interface Held extends ReplicaFigures {
  readonly server: number;
  readonly voters: readonly number[] | undefined;
}

function heldBy({ serverId, voters }: Figures, replica: ReplicaFigures): Held {
  return { ...replica, server: serverId, voters: voters?.[replica.unit - 1] };
}

function unitOf(
  id: number,
  copies: readonly Held[],
  registry: Figures,
  states: ReadonlyMap<number, ServerState>,
  fresh: readonly Report[],
): UnitPicture {
  const most = (of: (copy: ReplicaFigures) => number) => Math.max(0, ...copies.map(of));
  const term = most((copy) => copy.term);
  const named = copies.find((copy) => copy.term === term && copy.leader !== 0)?.leader ?? 0;
  const leader = isAway({ state: states.get(named) ?? 'lost' }) ? 0 : named;
  const commit = most((copy) => copy.commit);
  // A copy that lags still shows crossings that ended long ago.
  const newest = copies.toSorted((a, b) => b.applied - a.applied)[0];
  return {
    id,
    leader: newest === undefined ? null : leader,
    term,
    voters: newest?.voters ?? registry.voters?.[id - 1] ?? [...states.keys()],
    standstills: new Map(
      copies.flatMap(({ server, standstill }) => (standstill ? [[server, standstill]] : [])),
    ),
    isEmpty:
      copies.some((copy) => copy.hasAccounts === false) && !copies.some((copy) => copy.hasAccounts),
    epoch: newest?.epoch ?? 0,
    transfersPerSecond: fresh.reduce((sum, { rates }) => sum + (rates?.transfers.get(id) ?? 0), 0),
    crossings: newest?.crossings ?? 0,
    oldestCrossingMs: newest?.oldestCrossingMs ?? 0,
    replicaLag: most((copy) => commit - copy.applied),
    booksLag: most((copy) => copy.applied - copy.books),
    auditBehind: most((copy) => copy.auditBehind),
    unsignedMs: most((copy) => copy.unsignedMs),
  };
}
