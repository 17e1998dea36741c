import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { votersOf } from '../../../consensus/membership.ts';
import type { RaftStatus } from '../../../consensus/raft.ts';
import { u128Words } from '../../../ledger/u128.ts';
import { OwnCode } from '../../../proto/bank/codes.ts';
import { ownAccountId } from '../../../proto/bank/ids.ts';
import {
  type GetTopologyResponse,
  GetTopologyResponseSchema,
  type RecoverySchema,
  Role,
  Survives,
} from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { resolver } from '../../../proto/resolver.ts';
import { consoleAddressOf } from '../../api/console/addresses.ts';
import { ledgerInfoOf } from '../../api/services/cluster.ts';
import { arbiterStatusOf } from '../../arbiter/host.ts';
import { auditProblems } from '../../audit/problems.ts';
import { ALL_RIGHTS } from '../../core/access/rights.ts';
import type { SnapshotProgress } from '../../core/catch-up/incoming-snapshot.ts';
import type { RaftGroup } from '../../core/replication/group.ts';
import type { Server } from '../../core/server/server.ts';
import { type Placement, placementOf, REPLICAS_BY_DEFAULT } from '../../core/topology.ts';
import type { LedgerUnit } from '../../core/unit/unit.ts';
import { certNameOf, serversOf } from '../../system/config/servers.ts';
import { ignoredJumpMs, wallMs } from '../../system/wall-clock.ts';
import { promotionView } from '../promotion/view.ts';
import type { ProcessParts } from './parts.ts';
import { slotRanges } from './slot-ranges.ts';
import { VERSION } from './version.ts';

/** Age from which a round-trip time is no longer reported, because the peer may be gone. */
const ROUND_TRIP_AGE_MS_MAX = 10_000;

/**
 * Builds the response of GetTopology from this server's replica of the cluster registry and the
 * state of its other replicas. It leaves out the archive status, and the usage and forecast, which
 * take several system calls per unit.
 */
export function baseTopologyOf(
  { config, release, core, links, audit, tls: serverTls, access, arbiterCheck, disk }: ProcessParts,
  booksBytes: (unit: number) => number,
): GetTopologyResponse {
  const tls = serverTls?.state;
  const topology = core.registry.topology;
  const servers = serversOf(config, topology);
  const { problem, clockErrorMs, peers } = core.health;
  const { candidacyCityMs: city, candidacyRemoteMs: remote, ...timeouts } = config.consensus;
  const { time } = core;
  const { slotOwners } = core.registry;
  const arbiter = arbiterStatusOf(core, arbiterCheck.problem);
  const unanswered = core.unansweredByUnit();
  const slots = slotOwners === null ? null : slotRanges(slotOwners);
  const consoleAddress = consoleAddressOf(config);
  const promotion = promotionView(core);
  const rights = access.authority.state;
  return create(GetTopologyResponseSchema, {
    clusterId: config.clusterId,
    protocolVersion: release.protocol.max,
    serverId: config.server,
    zone: config.zone,
    zones: (topology?.zones ?? []).map(({ name, city, leaderWeight, drained = false }) => ({
      name,
      city,
      leaderWeight,
      drained,
    })),
    servers: [...servers],
    roster: {
      certNames: servers.map(certNameOf),
      removedServerIds: [...(topology?.removed ?? [])],
    },
    ledgers: (topology?.ledgers ?? []).map((ledger) => ledgerInfoOf(ledger, rights)),
    units: Array.from({ length: config.units }, (_, i) => {
      const id = i + 1;
      const unit = core.unit(id);
      const ranges = slots?.get(id) ?? [];
      const placement = topology && placementOf(topology, id);
      return {
        id,
        slotCount: ranges.reduce((sum, { first, last }) => sum + last - first + 1, 0),
        slots: [...ranges],
        unansweredRequests: unanswered[id]!,
        ...(placement && { placement: placementView(placement) }),
        booksBytes: BigInt(unit === undefined ? 0 : booksBytes(id)),
        ...(unit === undefined ? { role: Role.NONE } : replicaView(unit, config.server, core)),
      };
    }),
    survives: topology?.layout?.survives === 'city' ? Survives.CITY : Survives.ZONE,
    ...(arbiter && { arbiter }),
    copies: topology?.copies ?? REPLICAS_BY_DEFAULT,
    keepers: [...(topology?.layout?.keepers ?? [])],
    roomBytes: BigInt(Math.floor(Math.max(0, disk.freeBytes() - config.limits.diskReserveBytes))),
    registryLeaderServerId: core.registry.group.leader,
    ailment: problem ?? '',
    clockErrorMs: BigInt(Math.round(clockErrorMs)),
    timeMs: BigInt(time.reachedMs),
    timeUnknown: !time.isKnown,
    clockJumpMs: BigInt(ignoredJumpMs()),
    movableClock: config.movableClock === true,
    timing: {
      ...timeouts,
      cityMinMs: city.min,
      cityMaxMs: city.max,
      remoteMinMs: remote.min,
      remoteMaxMs: remote.max,
      roundTrips: peers.flatMap(({ server, rttMs, heardMsAgo }) =>
        rttMs === null || heardMsAgo > ROUND_TRIP_AGE_MS_MAX
          ? []
          : [{ serverId: server, ms: rttMs }],
      ),
    },
    // Peers that refuse this server, or that it refuses. Both sides know the reason. Removed
    // servers are left out, because their address may belong to another server by now.
    refusedPeers: links
      .stats()
      .filter(({ id, refusal }) => refusal !== '' && servers.some((row) => row.id === id))
      .map(({ id, refusal }) => ({ serverId: id, reason: refusal })),
    dnsProblems: resolver.problems(),
    recoveries: core.recovering.map(recoveryView),
    ruleVersion: release.ruleVersion,
    clusterVersion: core.version.current,
    tls: tls && { ...tls, expiresAtMs: BigInt(tls.expiresAtMs), chain: [...tls.chain] },
    access: {
      inForce: rights.isInForce,
      troubles: access.problems(),
      securitySettings: access.securitySettings(),
      unprotectedLedgers: unprotectedLedgers(core),
    },
    ...(promotion && { promotion }),
    program: { version: VERSION },
    ...(consoleAddress !== null && { console: { address: consoleAddress } }),
    auditTroubles: auditProblems(audit?.view ?? []).map(({ unsignedMs, ...trouble }) => ({
      ...trouble,
      unsignedMs: BigInt(unsignedMs),
    })),
  });
}

/**
 * Returns the ledgers that hold a bank (institution) whose accounts any writer can book on, because
 * the ledger is not reserved for the role `lender`. A bank is recognized by the account that stores
 * its settings.
 */
function unprotectedLedgers({ registry, isInside }: Server): number[] {
  const reserved = new Set(registry.access.isInForce ? registry.access.reserved : []);
  return (registry.topology?.ledgers ?? []).flatMap(({ ledger }) => {
    const id = Uint32Array.from(u128Words(ownAccountId(ledger, OwnCode.diary)));
    return !reserved.has(ledger) && isInside(ALL_RIGHTS.reads, id, 0) === true ? [ledger] : [];
  });
}

function recoveryView({ unit, raft }: RaftGroup): MessageInitShape<typeof RecoverySchema> {
  const { recovery, lastIndex, leader } = raft.status();
  return {
    unitId: unit,
    lastIndex: BigInt(lastIndex),
    heldIndex: BigInt(recovery?.held?.index ?? 0),
    goalIndex: BigInt(recovery?.goal ?? 0),
    leaderServerId: leader,
  };
}

const ROLES = {
  follower: Role.FOLLOWER,
  preCandidate: Role.CANDIDATE,
  candidate: Role.CANDIDATE,
  leader: Role.LEADER,
} as const;

/**
 * Returns a replica's Raft role for the API. A follower that is neither voter nor learner has the
 * role NONE.
 */
function roleOf({ role, membership }: RaftStatus, self: number): Role {
  if (membership.learners.includes(self)) return Role.LEARNER;
  return role === 'follower' && !votersOf(membership).includes(self) ? Role.NONE : ROLES[role];
}

function placementView({ servers, zones = [], before = [], goal = [] }: Placement) {
  return { servers: [...servers], zones: [...zones], before: [...before], goal: [...goal] };
}

function replicaView(unit: LedgerUnit, self: number, core: Server) {
  const standbys = core.standbysOf(unit.group);
  const status = unit.group.raft.status();
  const { count, ageNs } = unit.openCrossings;
  const progress = core.snapshotProgressOf(unit.unit);
  return {
    hasCopy: true,
    survives: unit.group.membership.inTwoCities ? Survives.CITY : Survives.ZONE,
    leaderServerId: status.leader,
    term: BigInt(status.term),
    commitIndex: BigInt(status.commit),
    appliedIndex: BigInt(unit.machine.index),
    booksIndex: BigInt(unit.books.index()),
    lastIndex: BigInt(status.lastIndex),
    executionDigest: unit.machine.digest,
    role: roleOf(status, self),
    // Standbys are listed as voters, because tools of older releases wait until a new server is
    // among them.
    voters: [...votersOf(status.membership), ...standbys].sort((a, b) => a - b),
    standbys: [...standbys],
    learners: status.membership.learners.filter((id) => !standbys.includes(id)),
    ruleVersion: unit.machine.ruleVersion,
    differsIndex: BigInt(unit.machine.differsIndex),
    transfersLed: BigInt(unit.transfersLed),
    openCrossings: BigInt(count),
    oldestCrossingAgeMs: ageNs / 1_000_000n,
    standstill: standstillOf(unit, core.isDiskSpent),
    corruption: unit.books.corruption ?? '',
    ...(progress && { snapshot: snapshotView(progress) }),
    timeAheadMs: BigInt(Math.max(0, Number(unit.machine.lastTimestamp / 1_000_000n) - wallMs())),
  };
}

function snapshotView({ from, bytesPerSecond, secondsLeft }: SnapshotProgress) {
  return {
    fromServerId: from,
    bytesPerSecond: BigInt(Math.round(bytesPerSecond)),
    secondsLeft: BigInt(secondsLeft === null ? 0 : Math.floor(secondsLeft) + 1),
  };
}

/**
 * Returns why this server has paused a unit, or '' if it has not. Brief pauses, such as a leader
 * transfer, are not reported.
 */
function standstillOf(
  unit: LedgerUnit,
  isDiskSpent: boolean,
): '' | 'disk full' | 'audit log behind' {
  if (isDiskSpent) return 'disk full';
  if (!unit.group.serving) return '';
  if (unit.diskFull) return 'disk full';
  return unit.auditLags ? 'audit log behind' : '';
}
