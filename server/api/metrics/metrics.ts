import { Counter, Gauge, Registry } from '@prometheus-io/client';
import {
  type GetTopologyResponse,
  Role,
  type Unit,
} from '../../../proto/evenkeel/v1/cluster_pb.ts';
import type { AuditView } from '../../audit/audit.ts';
import type { RequestOutcomes } from '../../core/gateway/gateway.ts';
import type { HealthView } from '../../core/leadership/health.ts';
import { HEARD_MS } from '../../core/limits.ts';
import { criticalTime, warningTime } from '../../system/tls/expiry.ts';
import type { Histogram } from '../latency/histogram.ts';
import type { Latency } from '../latency/latency.ts';
import type { BacklogReport } from './day-backlog.ts';

/**
 * The server state from which Prometheus metrics are computed. The server tracks all of it anyway.
 */
export interface MetricSources {
  readonly topology: GetTopologyResponse;
  readonly peers: HealthView['peers'];
  /** Ids of the peers whose committed entries contradict this server's. */
  readonly divergedPeers: readonly number[];
  /**
   * The number and total size of the requests that the gateway has accepted and not yet answered.
   */
  readonly load: { readonly requests: number; readonly bytes: number };
  readonly requestEnds: RequestOutcomes;
  readonly reusedIds: number;
  readonly logFlushes: number;
  readonly erasuresPending: number;
  /** How often corruption was found since the server started, by kind of file. */
  readonly corruptions: Readonly<Record<string, number>>;
  /** When the background integrity check last finished for each unit. Empty if the check is off. */
  readonly checks: readonly { readonly unit: number; readonly checkedMs: number }[];
  /** Each replica's look-ups of transfer ids on disk, and the size of the filter that saves them. */
  readonly idFilters: readonly {
    readonly unit: number;
    readonly lookUps: number;
    readonly filterBytes: number;
  }[];
  /**
   * Whether each replica has heard from a leader lately. The leader's id can't tell that, because a
   * learner never starts an election, and so keeps the id of a leader that is gone.
   */
  readonly leaderContacts: readonly { readonly unit: number; readonly hearsLeader: boolean }[];
  readonly latency: Latency;
  /** The institutions' backlog of business days. Only the cluster registry's leader reports it. */
  readonly backlog?: BacklogReport | null;
  /** The progress of each audit log. Empty if the server keeps none. */
  readonly audit: readonly AuditView[];
  readonly accessLog: { readonly problem: string; readonly usedRatio: number };
  /**
   * The identity providers whose tokens are accepted, each with any problem in reading its keys.
   */
  readonly issuers: readonly { readonly issuer: string; readonly keys: { problem: string } }[];
}

interface Metric {
  readonly type: 'gauge' | 'counter';
  readonly help: string;
  /**
   * The name of the label that distinguishes the samples. A metric without a label has at most one
   * sample.
   */
  readonly label?: string;
  readonly samples: (
    sources: MetricSources,
  ) => readonly (readonly [value: number, of?: string | number])[];
}

/**
 * All gauges and counters by name. Names follow Prometheus conventions: base units as the suffix,
 * and `_total` for counters.
 */
export const METRICS = {
  evenkeel_unit_leader: {
    type: 'gauge',
    help: '1 if this server leads the unit.',
    ...perUnit((unit) => Number(unit.role === Role.LEADER)),
  },
  evenkeel_unit_leader_known: {
    type: 'gauge',
    help: '1 if this replica leads the unit, or has heard from its leader within an election timeout.',
    label: 'unit',
    samples: ({ leaderContacts }) =>
      leaderContacts.map(({ unit, hearsLeader }) => [Number(hearsLeader), unit]),
  },
  evenkeel_unit_term: {
    type: 'gauge',
    help: "The unit's Raft term, which rises with each election.",
    ...perUnit(({ term }) => term),
  },
  evenkeel_unit_last_index: {
    type: 'gauge',
    help: "Index of the last entry in this replica's log, committed or not.",
    ...perUnit(({ lastIndex }) => lastIndex),
  },
  evenkeel_unit_commit_index: {
    type: 'gauge',
    help: 'Index of the last log entry that this server knows to be committed.',
    ...perUnit(({ commitIndex }) => commitIndex),
  },
  evenkeel_unit_applied_index: {
    type: 'gauge',
    help: 'Index of the last log entry that this replica has applied.',
    ...perUnit(({ appliedIndex }) => appliedIndex),
  },
  evenkeel_unit_books_index: {
    type: 'gauge',
    help: "Index of the last log entry that is in this replica's books on disk.",
    ...perUnit(({ booksIndex }) => booksIndex),
  },
  evenkeel_unit_books_differ: {
    type: 'gauge',
    help: '1 if this replica has computed different results from its leader.',
    ...perUnit(({ differsIndex }) => Number(differsIndex !== 0n)),
  },
  evenkeel_unit_books_corrupt: {
    type: 'gauge',
    help: "1 from the moment that this replica's books are found corrupt until it has fetched them again.",
    ...perUnit(({ corruption }) => Number(corruption !== '')),
  },
  evenkeel_corruptions_total: {
    type: 'counter',
    help: 'Times that this server has found its books, audit, log or other files corrupt.',
    label: 'files',
    samples: ({ corruptions }) =>
      Object.entries(corruptions).map(([files, count]) => [count, files]),
  },
  evenkeel_unit_checked_timestamp_seconds: {
    type: 'gauge',
    help: "Time at which the background check last finished both this replica's books and its audit files, or 0 if it never has.",
    label: 'unit',
    samples: ({ checks }) =>
      checks.map(({ unit, checkedMs }) => [Math.floor(checkedMs / 1_000), unit]),
  },
  evenkeel_unit_transfers_total: {
    type: 'counter',
    help: "Transfers that this server has applied as the unit's leader, including rejected ones.",
    ...perUnit(({ transfersLed }) => transfersLed),
  },
  evenkeel_unit_id_lookups_total: {
    type: 'counter',
    help: 'Transfer ids that this replica has had to look up in its books before applying an entry.',
    label: 'unit',
    samples: ({ idFilters }) => idFilters.map(({ unit, lookUps }) => [lookUps, unit]),
  },
  evenkeel_unit_id_filter_bytes: {
    type: 'gauge',
    help: "Memory of this replica's Bloom filter of transfer ids, which avoids look-ups in the books. 0 while ids arrive in ascending order.",
    label: 'unit',
    samples: ({ idFilters }) => idFilters.map(({ unit, filterBytes }) => [filterBytes, unit]),
  },
  evenkeel_unit_unanswered_requests: {
    type: 'gauge',
    help: "Requests that this server has sent to the unit's leader and that await an answer. Reported for all units.",
    // Requests also go to units of which this server has no replica.
    label: 'unit',
    samples: ({ topology }) => topology.units.map((unit) => [unit.unansweredRequests, unit.id]),
  },
  evenkeel_unit_moving: {
    type: 'gauge',
    help: '1 while a replica of the unit is moving to another server.',
    ...perUnit(({ placement }) => Number((placement?.before.length ?? 0) > 0)),
  },
  evenkeel_unit_books_bytes: {
    type: 'gauge',
    help: "Size of this replica's books on disk, without their free pages.",
    ...perUnit(({ booksBytes }) => booksBytes),
  },
  evenkeel_unit_open_crossings: {
    type: 'gauge',
    help: 'Transfers in flight from this unit to another. Reported by the leader only.',
    ...perUnit((unit) => (unit.role === Role.LEADER ? unit.openCrossings : null)),
  },
  evenkeel_unit_oldest_crossing_age_seconds: {
    type: 'gauge',
    help: 'Age of the oldest transfer in flight from this unit to another, or 0 if there is none. Reported by the leader only.',
    ...perUnit((unit) =>
      unit.role === Role.LEADER ? Number(unit.oldestCrossingAgeMs) / 1_000 : null,
    ),
  },
  evenkeel_unit_standstill: {
    type: 'gauge',
    help: '1 if this server accepts no new entries for the unit, because its disk is full or its audit log is too far behind.',
    ...perUnit(({ standstill }) => Number(standstill !== '')),
  },
  evenkeel_unit_time_ahead_seconds: {
    type: 'gauge',
    help: "How far the unit's latest timestamp is ahead of this server's clock, or 0 if it is not.",
    ...perUnit(({ timeAheadMs }) => Number(timeAheadMs) / 1_000),
  },
  evenkeel_requests_total: {
    type: 'counter',
    help: 'Finished requests, by outcome: answered, refused (for their content), disk_full, sent_away (no leader was reachable, so the client must ask another server) or cancelled (by the client or its deadline).',
    label: 'outcome',
    samples: ({ requestEnds: ends }) => [
      [ends.answered, 'answered'],
      [ends.refused, 'refused'],
      [ends.diskFull, 'disk_full'],
      [ends.sentAway, 'sent_away'],
      [ends.cancelled, 'cancelled'],
    ],
  },
  evenkeel_reused_ids_total: {
    type: 'counter',
    help: 'Times that a look-up has found different transfers with the same id, in different units.',
    samples: ({ reusedIds }) => [[reusedIds]],
  },
  evenkeel_gateway_requests: {
    type: 'gauge',
    help: 'Requests that this server has accepted and not yet answered.',
    samples: ({ load }) => [[load.requests]],
  },
  evenkeel_gateway_bytes: {
    type: 'gauge',
    help: 'Size of the requests that this server has accepted and not yet answered.',
    samples: ({ load }) => [[load.bytes]],
  },
  evenkeel_log_flushes_total: {
    type: 'counter',
    help: 'Completed syncs of the write-ahead log.',
    samples: ({ logFlushes }) => [[logFlushes]],
  },
  evenkeel_erasures_pending: {
    type: 'gauge',
    help: "Units whose erased notes may still be in this server's files. Only erasures that the server has already applied count.",
    samples: ({ erasuresPending }) => [[erasuresPending]],
  },
  evenkeel_days_overdue: {
    type: 'gauge',
    help: "Business days of the institution that have ended and are not closed. Read once a minute, and reported by the registry's leader only.",
    label: 'ledger',
    samples: ({ backlog }) =>
      backlog?.institutions.map((one) => [one.overdueDays, one.ledger]) ?? [],
  },
  evenkeel_days_unworked: {
    type: 'gauge',
    help: "Closed days of the institution whose interest is not booked yet. Read once a minute, and reported by the registry's leader only.",
    label: 'ledger',
    samples: ({ backlog }) =>
      backlog?.institutions.map((one) => [one.unworkedDays, one.ledger]) ?? [],
  },
  evenkeel_bookings_refused: {
    type: 'gauge',
    help: "Charges, collections and payouts of the institution that the last day's work could not book. Read once a minute, and reported by the registry's leader only.",
    label: 'ledger',
    samples: ({ backlog }) =>
      backlog?.institutions.map((one) => [one.refusedBookings, one.ledger]) ?? [],
  },
  evenkeel_institution_unreadable: {
    type: 'gauge',
    help: "1 for a ledger whose control records can't be read, so that its days are not counted. Read once a minute, and reported by the registry's leader only.",
    label: 'ledger',
    samples: ({ backlog }) => backlog?.unreadableLedgers.map((ledger) => [1, ledger]) ?? [],
  },
  evenkeel_last_backup_timestamp_seconds: {
    type: 'gauge',
    help: 'Time of the newest backup that this server knows of, or 0. It is exact on the server that the backup job called, and lags by up to an hour on other servers. Reported only with an audit log, which backups need.',
    samples: ({ topology: { archive } }) =>
      archive?.hasAuditLog ? [[Number(archive.lastBackupMs) / 1_000]] : [],
  },
  evenkeel_horizon_timestamp_seconds: {
    type: 'gauge',
    help: 'The archive horizon: transfers up to this time are archived. 0 if nothing is archived.',
    samples: ({ topology }) => [[Number(topology.archive?.timeMs ?? 0) / 1_000]],
  },
  evenkeel_archive_deleting_units: {
    type: 'gauge',
    help: "This server's replicas that still have archived rows to delete.",
    samples: ({ topology }) => [[topology.archive?.deletingUnitIds.length ?? 0]],
  },
  evenkeel_audit_behind_transfers: {
    type: 'gauge',
    help: "Transfers that are in this server's books but not yet in its audit log.",
    ...perLog(({ behind }) => behind),
  },
  evenkeel_audit_unsigned_seconds: {
    type: 'gauge',
    help: 'How long the newest records of the audit log have been waiting for a signed checkpoint.',
    ...perLog(({ unsignedMs }) => unsignedMs / 1_000),
  },
  evenkeel_audit_differs: {
    type: 'gauge',
    help: '1 if this server and another have derived different audit logs.',
    ...perLog(({ differs }) => Number(differs)),
  },
  evenkeel_audit_stopped: {
    type: 'gauge',
    help: "1 if the audit log has stopped on this server. The server's log says why.",
    ...perLog(({ error }) => Number(error !== '')),
  },
  evenkeel_access_log_failing: {
    type: 'gauge',
    help: "1 while this server cannot write its access log. The server's log says why.",
    samples: ({ accessLog }) => [[Number(accessLog.problem !== '')]],
  },
  evenkeel_access_log_used_ratio: {
    type: 'gauge',
    help: "The higher of two ratios: how full the access log's space for calls is, and how full the fullest caller's quota is. At 1, calls that would be logged there are refused.",
    samples: ({ accessLog }) => [[accessLog.usedRatio]],
  },
  evenkeel_security_setting_digest: {
    type: 'gauge',
    help: 'A hash of a security setting. It should be the same on all servers.',
    label: 'setting',
    samples: ({ topology: { access } }) =>
      (access?.securitySettings ?? []).map(({ name, digest }) => [digest, name]),
  },
  evenkeel_tls_certificate_expiry_timestamp_seconds: {
    type: 'gauge',
    help: "Earliest expiry in the chain of this server's certificate. Only with TLS.",
    samples: ({ topology: { tls } }) => (tls ? [[Number(tls.expiresAtMs) / 1_000]] : []),
  },
  evenkeel_tls_certificate_warning_timestamp_seconds: {
    type: 'gauge',
    help: "Time from which this server's certificate, or one of its CAs, is overdue for renewal. Only with TLS.",
    samples: ({ topology: { tls } }) => (tls ? [[warningTime(tls.chain) / 1_000]] : []),
  },
  evenkeel_tls_certificate_critical_timestamp_seconds: {
    type: 'gauge',
    help: "Time from which this server's certificate, or one of its CAs, is about to expire. Only with TLS.",
    samples: ({ topology: { tls } }) => (tls ? [[criticalTime(tls.chain) / 1_000]] : []),
  },
  evenkeel_tls_files_refused: {
    type: 'gauge',
    help: '1 while this server cannot use the certificate files on its disk. The label gives the reason. Only with TLS.',
    label: 'problem',
    samples: ({ topology: { tls } }) =>
      tls ? [[Number(tls.filesProblem !== ''), tls.filesProblem]] : [],
  },
  evenkeel_tls_client_certificate_expiry_timestamp_seconds: {
    type: 'gauge',
    help: "Expiry of a caller's certificate. Reported only while a certificate that is overdue for renewal is in use, and for a day afterwards unless a new one replaces it.",
    label: 'client',
    samples: ({ topology: { tls } }) =>
      tls?.expiringClients.map(({ name, untilMs }) => [untilMs / 1_000, name]) ?? [],
  },
  evenkeel_token_keys_failing: {
    type: 'gauge',
    help: "1 while this server cannot read the identity provider's keys. 'evenkeel status' says why.",
    label: 'issuer',
    samples: ({ issuers }) =>
      issuers.map(({ issuer, keys }) => [Number(keys.problem !== ''), issuer]),
  },
  evenkeel_arbiter_silent: {
    type: 'gauge',
    help: "1 while this server cannot read or write the arbiter's bucket, or the newest record is missing from the bucket. Reported only with an arbiter.",
    samples: ({ topology: { arbiter } }) => (arbiter ? [[Number(arbiter.problem !== '')]] : []),
  },
  evenkeel_arbiter_both: {
    type: 'gauge',
    help: '1 if the newest record that this server has read from the arbiter says that the server in the second city has every commit. Reported only with an arbiter.',
    samples: ({ topology: { arbiter } }) => (arbiter ? [[Number(arbiter.state === 'both')]] : []),
  },
  evenkeel_ailing: {
    type: 'gauge',
    help: "1 while this server is unhealthy and hands its units to others. 'evenkeel status' says why.",
    samples: ({ topology }) => [[Number(topology.ailment !== '')]],
  },
  evenkeel_health_problem: {
    type: 'gauge',
    help: '1, with the reason as its label. Reported only while this server is unhealthy.',
    label: 'problem',
    samples: ({ topology: { ailment } }) => (ailment === '' ? [] : [[1, ailment]]),
  },
  evenkeel_clock_error_seconds: {
    type: 'gauge',
    help: "This server's clock minus the median clock of the servers that it can reach, itself included.",
    samples: ({ topology }) => [[Number(topology.clockErrorMs) / 1_000]],
  },
  evenkeel_clock_jump_seconds: {
    type: 'gauge',
    help: "How far the machine's clock has jumped ahead of the time that this server keeps, or 0.",
    samples: ({ topology }) => [[Number(topology.clockJumpMs) / 1_000]],
  },
  evenkeel_far_servers: {
    type: 'gauge',
    help: 'Full replicas (servers that hold all units) in a city that leads no unit, whether they are running or not.',
    samples: ({ topology: { promotion } }) => (promotion ? [[promotion.farServerIds.length]] : []),
  },
  evenkeel_promotable: {
    type: 'gauge',
    help: '1 if this server could be promoted now. Reported by servers in a city that leads no unit.',
    samples: ({ topology: { promotion } }) =>
      promotion && promotion.state !== 'near' ? [[Number(promotion.state === 'promotable')]] : [],
  },
  evenkeel_promotion_loss_seconds: {
    type: 'gauge',
    help: 'Seconds of acknowledged writes that would be lost if this server were promoted now. Reported by promotable servers, once they know the value.',
    samples: ({ topology: { promotion } }) =>
      promotion && promotion.lossMs >= 0n ? [[Number(promotion.lossMs) / 1_000]] : [],
  },
  evenkeel_peer_heard: {
    type: 'gauge',
    help: '1 if this server has heard from the peer within the last second.',
    label: 'peer',
    samples: ({ topology, peers }) =>
      topology.servers
        .filter(({ id }) => id !== topology.serverId)
        .map(({ id }) => {
          const isHeard = peers.some((one) => one.server === id && one.heardMsAgo <= HEARD_MS);
          return [Number(isHeard), id];
        }),
  },
  evenkeel_peer_round_trip_seconds: {
    type: 'gauge',
    help: 'Round-trip time of the latest heartbeat to the peer. It includes any wait in the two servers.',
    label: 'peer',
    samples: ({ topology: { timing } }) =>
      timing?.roundTrips.map(({ serverId, ms }) => [ms / 1_000, serverId]) ?? [],
  },
  evenkeel_zone_drained: {
    type: 'gauge',
    help: "1 from 'evenkeel zone drain' until 'evenkeel zone restore'.",
    label: 'zone',
    samples: ({ topology }) => topology.zones.map(({ name, drained }) => [Number(drained), name]),
  },
  evenkeel_history_diverged: {
    type: 'gauge',
    help: '1 if this server and the peer have committed different entries, so that acknowledged transfers may be lost.',
    label: 'peer',
    samples: ({ topology, divergedPeers }) =>
      topology.servers
        .filter(({ id }) => id !== topology.serverId)
        .map(({ id }) => [Number(divergedPeers.includes(id)), id]),
  },
  evenkeel_time_until_full_seconds: {
    type: 'gauge',
    help: 'Time until a resource runs out at the measured growth: disk (the disk is full), repair (too little free space for a repair) or memory (no more accounts fit). Absent while no growth is known.',
    label: 'resource',
    samples: ({ topology: { forecast } }) =>
      (['disk', 'memory', 'repair'] as const).flatMap((resource) => {
        if (resource === 'repair' && !forecast?.repairBytes) return [];
        const days = forecast?.[`${resource}Days`] ?? -1;
        return days < 0 ? [] : [[days * 86_400, resource] as const];
      }),
  },
  process_resident_memory_bytes: {
    type: 'gauge',
    help: "Resident memory of the server's process.",
    samples: () => [[process.memoryUsage.rss()]],
  },
  process_cpu_seconds_total: {
    type: 'counter',
    help: "CPU time of the server's process, over all threads.",
    samples: () => {
      const { user, system } = process.cpuUsage();
      return [[(user + system) / 1e6]];
    },
  },
} as const satisfies Readonly<Record<string, Metric>>;

interface Distribution extends Pick<Metric, 'help' | 'label'> {
  readonly series: (latency: Latency) => Iterable<readonly [of: string, Histogram]>;
}

export const HISTOGRAMS = {
  evenkeel_request_duration_seconds: {
    help: 'Time from the arrival of a request to its end, including requests that fail. On a stream, each message or transfer of a bundle counts as a request.',
    label: 'method',
    series: ({ requests }) => requests,
  },
  evenkeel_commit_duration_seconds: {
    help: "Time from proposing a log entry to applying it, in the units that this server leads. It includes the sync and a follower's answer.",
    series: ({ commits }) => [['', commits]],
  },
  evenkeel_log_sync_duration_seconds: {
    help: 'Time that the disk takes to write and sync the write-ahead log.',
    series: ({ syncs }) => [['', syncs]],
  },
} as const satisfies Readonly<Record<string, Distribution>>;

/** Renders all metrics in Prometheus' text format. */
export async function metricsText(sources: MetricSources): Promise<string> {
  const registry = new Registry();
  for (const [name, metric] of Object.entries<Metric>(METRICS)) {
    const { type, help, label, samples } = metric;
    const labelNames = label === undefined ? [] : [label];
    const options = { name, help, labelNames, registers: [registry] };
    const gauge = type === 'gauge' ? new Gauge(options) : null;
    // A gauge without labels starts at 0, which alert rules would take for a measurement.
    if (label === undefined) gauge?.remove({});
    const counter = type === 'counter' ? new Counter(options) : null;
    for (const [value, of] of samples(sources)) {
      const labels = label === undefined ? {} : { [label]: of };
      gauge?.set(labels, value);
      counter?.inc(labels, value);
    }
  }
  const histograms = Object.entries<Distribution>(HISTOGRAMS).flatMap(
    ([name, { help, label, series }]) => [
      '',
      `# HELP ${name} ${help}`,
      `# TYPE ${name} histogram`,
      ...[...series(sources.latency)].flatMap(([of, one]) =>
        one.lines(name, label ? `${label}="${of}"` : ''),
      ),
    ],
  );
  return `${await registry.metrics()}${histograms.join('\n')}\n`;
}

function perLog(value: (log: AuditView) => number): Pick<Metric, 'label' | 'samples'> {
  return { label: 'log', samples: ({ audit }) => audit.map((one) => [value(one), one.log]) };
}

/**
 * Builds a metric with one sample for each unit that has a replica on this server, except where
 * `value` returns null.
 */
function perUnit(value: (unit: Unit) => number | bigint | null): Pick<Metric, 'label' | 'samples'> {
  return {
    label: 'unit',
    samples: ({ topology }) =>
      topology.units.flatMap((unit) => {
        const found = unit.hasCopy ? value(unit) : null;
        return found === null ? [] : [[Number(found), unit.id] as const];
      }),
  };
}
