import {
  type GetTopologyResponse,
  Survives,
  type Tls,
} from '../../../proto/evenkeel/v1/cluster_pb.ts';
import type { ReplicaMetrics, ServerMetrics } from '../../console/wire/metrics.ts';
import { HEARD_MS } from '../../core/limits.ts';
import { spareUnitsAmong } from '../../core/topology.ts';
import type { LedgerUnit } from '../../core/unit/unit.ts';
import { endingSoon } from '../../system/tls/expiry.ts';
import type { MetricSources as Scraped } from '../metrics/metrics.ts';
import { PROBLEMS_MAX } from './limits.ts';

/**
 * The inputs of the console's live metrics: what a Prometheus scrape reads, plus the state of each
 * local replica and the histogram of write latencies.
 */
export interface ConsoleSources extends Scraped {
  readonly unitOf: (unit: number) => Pick<LedgerUnit, 'machine' | 'transfersApplied'> | undefined;
  readonly writeTimes: readonly number[];
}

/** Collects the server's current metrics and view of the cluster, which the console page polls. */
export function liveMetrics(
  sources: ConsoleSources,
  consoleOf: (id: number) => string | null,
): ServerMetrics {
  const { topology, peers } = sources;
  const { promotion } = topology;
  const { user, system } = process.cpuUsage();
  const troubles = problemsOf(topology);
  const more = troubles.splice(PROBLEMS_MAX).length;
  return {
    clusterId: topology.clusterId,
    serverId: topology.serverId,
    version: topology.program?.version ?? '',
    startedMs: performance.timeOrigin,
    uptimeMs: performance.now(),
    rightsInForce: topology.access?.inForce === true,
    zones: topology.zones.map(({ name, city, leaderWeight, drained }) => ({
      name,
      city,
      leaderWeight,
      drained,
    })),
    members: topology.servers.map(({ id, zone, address }) => ({
      id,
      zone,
      address,
      consoleAddress: consoleOf(id),
      isHeard: peers.some(({ server, heardMsAgo }) => server === id && heardMsAgo <= HEARD_MS),
    })),
    survives: topology.survives === Survives.CITY ? 'city' : 'zone',
    keepers: topology.keepers,
    registryLeader: topology.registryLeaderServerId,
    cpuMs: (user + system) / 1_000,
    roomBytes: Number(topology.roomBytes),
    openRequests: sources.load.requests,
    writeTimes: [...sources.writeTimes],
    certificate: topology.tls ? certificateOf(topology.tls) : null,
    hasAuditLog: sources.audit.length > 0,
    troubles: more === 0 ? troubles : [...troubles, `${more} more: see 'evenkeel status'`],
    promotion: promotion && {
      farServerIds: promotion.farServerIds,
      state: promotion.state,
      lossMs: Number(promotion.lossMs),
      formers: promotion.formers.map(({ clusterId }) => ({ clusterId })),
    },
    lastBackupMs: Number(topology.archive?.lastBackupMs ?? 0),
    expiringClients: topology.tls?.expiringClients.map(({ name, untilMs }) => ({ name, untilMs })),
    roundTrips: topology.timing?.roundTrips.map(({ serverId, ms }) => ({ serverId, ms })),
    unitCount: topology.units.length,
    spareUnits: spareUnitsAmong(topology.units.map(({ slotCount }) => slotCount)),
    replicas: replicasOf(sources),
    voters: topology.units.map(({ hasCopy, voters, standbys, placement }) =>
      hasCopy ? voters.filter((id) => !standbys.includes(id)) : (placement?.servers ?? []),
    ),
  };
}

function certificateOf({ expiresAtMs, chain }: Tls): ServerMetrics['certificate'] {
  const endsMs = Number(expiresAtMs);
  const soonMs = endingSoon({ expiresAtMs: endsMs, chain }, Date.now());
  return { endsMs: soonMs ?? endsMs, endsSoon: soonMs !== null };
}

function replicasOf({ topology, audit, unitOf }: ConsoleSources): ReplicaMetrics[] {
  const logs = new Map(audit.map((view) => [view.log, view]));
  return topology.units
    .filter(({ hasCopy }) => hasCopy)
    .map((unit) => ({
      unit: unit.id,
      leader: unit.leaderServerId,
      term: Number(unit.term),
      commit: Number(unit.commitIndex),
      applied: Number(unit.appliedIndex),
      books: Number(unit.booksIndex),
      epoch: unitOf(unit.id)?.machine.epoch ?? 0,
      transfers: Number(unit.transfersLed),
      crossings: Number(unit.openCrossings),
      oldestCrossingMs: Number(unit.oldestCrossingAgeMs),
      auditBehind: logs.get(unit.id)?.behind ?? 0,
      unsignedMs: Math.round(logs.get(unit.id)?.unsignedMs ?? 0),
      transfersApplied: unitOf(unit.id)?.transfersApplied ?? 0,
      standstill: unit.standstill || undefined,
      hasAccounts: (unitOf(unit.id)?.machine.accountCount ?? 0) > 0,
    }));
}

/**
 * Lists the problems that only this server knows about itself. The console page detects those that
 * need several servers' views.
 */
function problemsOf(topology: GetTopologyResponse): string[] {
  const { ailment, units, tls, arbiter } = topology;
  const nameOf = (unit: number, zero: string) => (unit === 0 ? zero : `unit ${unit}`);
  return [
    ...units
      .filter(({ differsIndex }) => differsIndex !== 0n)
      .map(
        ({ id }) => `its books of unit ${id} differ from the leader's: run 'evenkeel verify-books'`,
      ),
    ...units
      .filter(({ corruption }) => corruption !== '')
      .map(({ id, corruption }) => `its books of unit ${id} are corrupt: ${corruption}`),
    ...(ailment === '' ? [] : [`it is unhealthy and hands over its units: ${ailment}`]),
    ...topology.refusedPeers.map(
      ({ serverId, reason }) => `it and server ${serverId} refuse each other: ${reason}`,
    ),
    ...(tls?.filesProblem ? [`it still uses its previous certificate: ${tls.filesProblem}`] : []),
    ...(tls?.plaintext === 'all' ? ['it accepts plaintext from everybody'] : []),
    ...(arbiter?.problem ? [`it can't use the arbiter: ${arbiter.problem}`] : []),
    ...(topology.access?.troubles ?? []),
    ...units
      .filter(({ standstill }) => standstill !== '')
      .map(({ id, standstill }) => `it books nothing of unit ${id}: ${standstill}`),
    ...topology.recoveries.map(
      ({ unitId }) =>
        `its log is corrupt, and it is fetching the lost entries of ${nameOf(unitId, 'the registry')}`,
    ),
    ...topology.auditTroubles.map(
      ({ log, error }) =>
        `the audit log of ${nameOf(log, 'epochs')}: ${error || 'no checkpoint is being made; servers of two zones must sign each one'}`,
    ),
  ];
}
