import { majority } from '../../../consensus/quorum.ts';
import type { ServerId } from '../../../consensus/types.ts';
import { SERVERS_MAX } from '../limits.ts';
import { farServersOf } from '../placement/decide-arbiter.ts';
import { refusal, unknownServer, unknownZone } from '../placement/decision.ts';
import { canCommit, countOf } from '../placement/risk.ts';
import { zoneSafeVoters } from '../replication/voters.ts';
import { sitesOf, type Topology, type TopologyServer, zoneOfServer } from '../topology.ts';
import type { ChangeRefusal, ClusterChange } from './cluster-change.ts';

/**
 * What only the leader of the cluster's metadata group knows when it checks a change of servers or
 * zones: which servers respond, and whether an earlier change is complete.
 */
export interface ClusterHealth {
  readonly isHeard: (server: ServerId) => boolean;
  /**
   * Whether the cluster's metadata Raft group has all the members that it should have, except for
   * unreachable servers.
   */
  readonly settled: boolean;
  /**
   * Whether the arbiter (tie-breaker) currently lets the cluster's metadata Raft group commit in
   * one city instead of two.
   */
  readonly isWaived?: boolean;
  /**
   * Whether the server is a voter of the cluster's metadata Raft group, in either half of a joint
   * configuration, or may become one through an entry in flight.
   */
  readonly mayVote: (server: ServerId) => boolean;
  /** The voter sets of all Raft groups. */
  readonly voterSets: readonly (readonly ServerId[])[];
  /**
   * Returns the voters that the cluster's metadata Raft group would have if the cluster had these
   * servers.
   */
  readonly votersAmong: (servers: readonly TopologyServer[]) => readonly ServerId[];
}

/**
 * Returns why a change of servers or zones is refused, or null. It depends only on the replicated
 * topology, so all replicas agree.
 */
export function refusalByState(topology: Topology, change: ClusterChange): ChangeRefusal | null {
  switch (change.change) {
    case 'addServer':
      return addRefusal(topology, change.server);
    case 'removeServers':
      return removeRefusal(topology, change.ids);
    case 'setAddress':
      return unknownServer(topology, change.id);
    default:
      return unknownZone(topology, change.zone);
  }
}

function addRefusal(topology: Topology, server: TopologyServer): ChangeRefusal | null {
  const { servers, removed } = topology;
  const { id, zone } = server;
  const there = servers.find((member) => member.id === id);
  if (there !== undefined)
    return refusal('member_exists', `server ${id} is a member already, in zone ${there.zone}`);
  if (removed?.includes(id)) {
    return refusal(
      'server_id_used',
      `server ${id} was removed, and an id is never used again: its votes were lost with its disk; use a new id`,
    );
  }
  const unknown = unknownZone(topology, zone);
  if (unknown !== null) return unknown;
  if (servers.length >= SERVERS_MAX)
    return refusal('too_many_servers', `there are ${servers.length} servers, which is the maximum`);
  const taken = servers.find(
    (member) => member.peerAddress !== undefined && member.peerAddress === server.peerAddress,
  );
  if (taken !== undefined)
    return refusal('member_exists', `server ${taken.id} is at ${taken.peerAddress} already`);
  return null;
}

function removeRefusal(topology: Topology, ids: readonly ServerId[]): ChangeRefusal | null {
  const { servers } = topology;
  const unknown = ids.map((id) => unknownServer(topology, id)).find(Boolean);
  if (unknown) return unknown;
  const left = servers.length - ids.length;
  if (left < 1)
    return refusal('last_voter', 'the last server cannot be removed: nobody would hold the books');
  if (ids.length >= majority(servers.length)) {
    return refusal(
      'quorum_at_risk',
      `${ids.length} of ${servers.length} servers are a quorum by themselves: what they agreed on could be lost with them; remove fewer at once`,
    );
  }
  return null;
}

/**
 * Returns why a change of servers or zones is refused given which servers respond now, or null. A
 * change may be valid and yet leave no quorum.
 */
export function refusalByHealth(
  topology: Topology,
  change: ClusterChange,
  health: ClusterHealth,
): ChangeRefusal | null {
  if (change.change === 'restoreZone' || change.change === 'setAddress') return null;
  if (change.change === 'drainZone') return drainRefusal(topology, change.zone, health);
  // A server that is not yet a voter may never become one, because it was never started or was lost
  // with its zone. So it can be removed even while the membership is unsettled.
  const waits = change.change === 'removeServers' && !change.ids.some((id) => health.mayVote(id));
  if (!health.settled && !waits) {
    return refusal(
      'change_in_flight',
      "an earlier change of members has not finished yet; try again when 'evenkeel status' shows that it is done",
    );
  }
  if (change.change === 'addServer') return farServerRefusal(topology, change.server, health);
  const left = topology.servers.filter(({ id }) => !change.ids.includes(id));
  const isAnswering = (id: ServerId) =>
    health.isHeard(id) && left.some((server) => server.id === id);
  const voters = health.votersAmong(left);
  if (!canCommitIn(topology, voters, isAnswering)) {
    const silent = left.filter(({ id }) => !health.isHeard(id));
    return refusal(
      'quorum_at_risk',
      `of the ${left.length} servers that would be left, ${idsOf(silent)} cannot be reached, and ${needOf(topology, voters, isAnswering)}; bring them back first`,
    );
  }
  return change.acceptRisk === true ? null : zoneLossRefusal(topology, left, health);
}

/**
 * Checks the addition of a server to a two-city cluster with an arbiter (tie-breaker). The standby
 * city may have only one server: with two, either could acknowledge a commit, so neither would be
 * sure to have all. A replacement for a removed one is refused until the primary city commits
 * alone.
 */
function farServerRefusal(
  topology: Topology,
  { zone }: TopologyServer,
  { isWaived }: ClusterHealth,
): ChangeRefusal | null {
  const city = topology.layout?.arbiter?.city;
  if (city === undefined || topology.zones.find(({ name }) => name === zone)?.city === city)
    return null;
  const [far] = farServersOf(topology, city);
  if (far !== undefined)
    return refusal(
      'second_far_server',
      `with an arbiter only one server may be outside ${city}; stop and remove server ${far} first, or drop the arbiter with 'evenkeel survive city'`,
    );
  if (isWaived === true) return null;
  return refusal('change_in_flight', `${city} can't commit alone yet; retry in a few seconds`);
}

/**
 * Refuses a removal after which the loss of a zone would stop the cluster, if the cluster could
 * survive that now. A voter that is away is expected back, so it counts.
 */
function zoneLossRefusal(
  { servers }: Topology,
  left: readonly TopologyServer[],
  { isHeard, mayVote }: ClusterHealth,
): ChangeRefusal | null {
  if (zoneSafeVoters(servers.filter(({ id }) => isHeard(id))) === null) return null;
  const able = left.filter(({ id }) => isHeard(id) || mayVote(id));
  if (zoneSafeVoters(able) !== null) return null;
  const zones = [...new Set(able.map(({ zone }) => zone))];
  return refusal(
    'zone_loss_at_risk',
    `the cluster can lose any one zone now, but could not with servers only in ${zones.join(' and ')}: add a server in another zone first, or accept the risk (--accept-risk)`,
  );
}

function canCommitIn(
  topology: Topology,
  voters: readonly ServerId[],
  isAnswering: (server: ServerId) => boolean,
): boolean {
  return canCommit(voters, isAnswering, sitesOf(topology), topology.layout?.survives ?? 'zone');
}

/** Returns text for an error message that says what the responding voters lack for a quorum. */
function needOf(
  topology: Topology,
  voters: readonly ServerId[],
  isAnswering: (server: ServerId) => boolean,
): string {
  const needed = majority(voters.length);
  const answering = voters.filter(isAnswering);
  if (answering.length < needed) return `a quorum is ${needed}`;
  if (countOf('zone', answering, sitesOf(topology)) > 1)
    return 'the others are all in one city, while each commit needs two';
  return `the others are all in zone ${zoneOfServer(topology, answering[0]!)?.name}, while each commit needs two zones`;
}

/**
 * Refuses to drain a zone unless each Raft group keeps a quorum without it and the zones that are
 * already drained, because a drained zone may be switched off.
 */
function drainRefusal(
  topology: Topology,
  zone: string,
  { isHeard, voterSets }: ClusterHealth,
): ChangeRefusal | null {
  const drained = topology.zones.filter((one) => one.drained === true || one.name === zone);
  const isAnswering = (id: ServerId) =>
    isHeard(id) && !drained.some(({ name }) => name === zoneOfServer(topology, id)?.name);
  const stuck = voterSets.find((voters) => !canCommitIn(topology, voters, isAnswering));
  if (stuck === undefined) return null;
  return refusal(
    'quorum_at_risk',
    `without ${names(drained)} only ${stuck.filter(isAnswering).length} of ${stuck.length} servers that vote would answer, and ${needOf(topology, stuck, isAnswering)}; bring the others back, or restore their zones, first`,
  );
}

function names(zones: readonly { readonly name: string }[]): string {
  return zones.map(({ name }) => name).join(', ');
}

function idsOf(servers: readonly { readonly id: ServerId }[]): string {
  return servers.map(({ id }) => id).join(', ');
}
