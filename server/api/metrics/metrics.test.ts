import { readFileSync } from 'node:fs';
import { create } from '@bufbuild/protobuf';
import { expect, it } from 'vitest';
import {
  AccessStatusSchema,
  ArbiterStatusSchema,
  ForecastSchema,
  PromotionSchema,
  Role,
  ServerSchema,
  TlsSchema,
} from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { Latency } from '../latency/latency.ts';
import { TOPOLOGY } from '../services/testing/harness.ts';
import { HISTOGRAMS, METRICS, type MetricSources, metricsText } from './metrics.ts';

const [UNIT] = TOPOLOGY.units;
const peer = { isFit: true, rttMs: 1, clockOffsetMs: 0 };
const latency = new Latency();
const request = {
  arrivedMs: 0,
  begunMs: 0,
  count: 3,
  outcome: 'ok',
  firstId: () => '',
  traceparents: () => [],
};
latency.record('Ledger/SubmitTransfers', '', request, 4);

const FIGURES: MetricSources = {
  latency,
  divergedPeers: [3],
  accessLog: { problem: 'the disk is full', usedRatio: 0.25 },
  corruptions: { books: 2, audit: 0, log: 1 },
  checks: [{ unit: 1, checkedMs: 1_800_000_000_500 }],
  idFilters: [{ unit: 1, lookUps: 17, filterBytes: 65_536 }],
  leaderContacts: [1, 2].map((unit) => ({ unit, hearsLeader: true })),
  issuers: [{ issuer: 'id', keys: { problem: 'HTTP 503' } }],
  topology: {
    ...TOPOLOGY,
    forecast: create(ForecastSchema, { diskDays: 2, memoryDays: -1 }),
    promotion: create(PromotionSchema, { farServerIds: [2], state: 'promotable', lossMs: 24n }),
    arbiter: create(ArbiterStatusSchema, { state: 'alone', problem: 'timed out' }),
    access: create(AccessStatusSchema, { securitySettings: [{ name: 'tls.caFile', digest: 7 }] }),
    tls: create(TlsSchema, {
      expiresAtMs: 1_800_000_000_000n,
      chain: [{ fromMs: 1_799_996_400_000, untilMs: 1_800_000_000_000 }],
      filesProblem: '"a" is not a CA',
    }),
    servers: [1, 2, 3, 4].map((id) => create(ServerSchema, { id, zone: 'hz1' })),
    units: [
      { ...UNIT!, hasCopy: true, openCrossings: 3n, oldestCrossingAgeMs: 12_400n },
      { ...UNIT!, hasCopy: true, id: 2, role: Role.FOLLOWER, differsIndex: 0n },
      { ...UNIT!, hasCopy: false, id: 3, role: Role.NONE },
    ],
  },
  peers: [
    { ...peer, server: 1, heardMsAgo: 20 },
    { ...peer, server: 3, heardMsAgo: Number.POSITIVE_INFINITY },
  ],
  load: { requests: 5, bytes: 640 },
  reusedIds: 3,
  requestEnds: { answered: 9, refused: 2, diskFull: 0, sentAway: 1, cancelled: 0 },
  logFlushes: 77,
  erasuresPending: 2,
  backlog: {
    institutions: [{ ledger: 978, overdueDays: 3, unworkedDays: 1, refusedBookings: 2 }],
    unreadableLedgers: [840],
  },
  audit: [
    {
      log: 2,
      size: 90,
      sealedSize: 80,
      checkpointSize: 85,
      behind: 3,
      lagMs: 40,
      hasCaughtUp: true,
      checkedMs: 0,
      unsignedMs: 1_500,
      differs: true,
      error: 'a full disk',
    },
  ],
};

async function samples(): Promise<string[]> {
  return (await metricsText(FIGURES)).split('\n').filter((line) => /^[a-z]/.test(line));
}

it("a scrape reports units, and open crossings on the unit's leader", async () => {
  const units = (await samples()).filter((line) => line.startsWith('evenkeel_unit'));
  expect(units.filter((line) => /leader|differ|crossing|transfers/.test(line))).toEqual([
    'evenkeel_unit_leader{unit="1"} 1',
    'evenkeel_unit_leader{unit="2"} 0',
    'evenkeel_unit_leader_known{unit="1"} 1',
    'evenkeel_unit_leader_known{unit="2"} 1',
    'evenkeel_unit_books_differ{unit="1"} 1',
    'evenkeel_unit_books_differ{unit="2"} 0',
    `evenkeel_unit_transfers_total{unit="1"} ${2 ** 41}`,
    `evenkeel_unit_transfers_total{unit="2"} ${2 ** 41}`,
    'evenkeel_unit_open_crossings{unit="1"} 3',
    'evenkeel_unit_oldest_crossing_age_seconds{unit="1"} 12.4',
  ]);
});

it('a scrape reports the server itself', async () => {
  const own = (await samples()).filter((line) => !/^evenkeel_unit|^process|_duration_/.test(line));
  expect(own).toEqual([
    'evenkeel_corruptions_total{files="books"} 2',
    'evenkeel_corruptions_total{files="audit"} 0',
    'evenkeel_corruptions_total{files="log"} 1',
    'evenkeel_requests_total{outcome="answered"} 9',
    'evenkeel_requests_total{outcome="refused"} 2',
    'evenkeel_requests_total{outcome="disk_full"} 0',
    'evenkeel_requests_total{outcome="sent_away"} 1',
    'evenkeel_requests_total{outcome="cancelled"} 0',
    'evenkeel_reused_ids_total 3',
    'evenkeel_gateway_requests 5',
    'evenkeel_gateway_bytes 640',
    'evenkeel_log_flushes_total 77',
    'evenkeel_erasures_pending 2',
    'evenkeel_days_overdue{ledger="978"} 3',
    'evenkeel_days_unworked{ledger="978"} 1',
    'evenkeel_bookings_refused{ledger="978"} 2',
    'evenkeel_institution_unreadable{ledger="840"} 1',
    'evenkeel_horizon_timestamp_seconds 0',
    'evenkeel_archive_deleting_units 0',
    'evenkeel_audit_behind_transfers{log="2"} 3',
    'evenkeel_audit_unsigned_seconds{log="2"} 1.5',
    'evenkeel_audit_differs{log="2"} 1',
    'evenkeel_audit_stopped{log="2"} 1',
    'evenkeel_access_log_failing 1',
    'evenkeel_access_log_used_ratio 0.25',
    'evenkeel_security_setting_digest{setting="tls.caFile"} 7',
    'evenkeel_tls_certificate_expiry_timestamp_seconds 1800000000',
    'evenkeel_tls_certificate_warning_timestamp_seconds 1799999100',
    'evenkeel_tls_certificate_critical_timestamp_seconds 1799999775',
    'evenkeel_tls_files_refused{problem="\\"a\\" is not a CA"} 1',
    'evenkeel_token_keys_failing{issuer="id"} 1',
    'evenkeel_arbiter_silent 1',
    'evenkeel_arbiter_both 0',
    'evenkeel_ailing 1',
    'evenkeel_health_problem{problem="disk stalled"} 1',
    'evenkeel_clock_error_seconds -0.612',
    'evenkeel_clock_jump_seconds 0',
    'evenkeel_far_servers 1',
    'evenkeel_promotable 1',
    'evenkeel_promotion_loss_seconds 0.024',
    'evenkeel_peer_heard{peer="1"} 1',
    'evenkeel_peer_heard{peer="3"} 0',
    'evenkeel_peer_heard{peer="4"} 0',
    'evenkeel_zone_drained{zone="hz2"} 1',
    'evenkeel_history_diverged{peer="1"} 0',
    'evenkeel_history_diverged{peer="3"} 1',
    'evenkeel_history_diverged{peer="4"} 0',
    'evenkeel_time_until_full_seconds{resource="disk"} 172800',
  ]);
});

it('a gauge that does not apply has no sample, and so is not 0', async () => {
  const promotion = create(PromotionSchema, { farServerIds: [2], state: 'near', lossMs: -1n });
  const topology = { ...FIGURES.topology, promotion, arbiter: undefined, tls: undefined };
  const lines = (await metricsText({ ...FIGURES, topology })).split('\n');
  expect(lines.filter((line) => /^evenkeel_(arbiter|tls|promot|far)/.test(line))).toEqual([
    'evenkeel_far_servers 1',
  ]);
});

it('a histogram counts each duration in all buckets from its own on', async () => {
  const name = 'evenkeel_request_duration_seconds';
  const method = 'method="Ledger/SubmitTransfers"';
  expect(await samples()).toEqual(
    expect.arrayContaining([
      `${name}_bucket{${method},le="0.0025"} 0`,
      `${name}_bucket{${method},le="0.005"} 3`,
      `${name}_bucket{${method},le="+Inf"} 3`,
      `${name}_sum{${method}} 0.012`,
      `${name}_count{${method}} 3`,
      'evenkeel_commit_duration_seconds_bucket{le="0.001"} 0',
      'evenkeel_log_sync_duration_seconds_count 0',
    ]),
  );
});

it('counters, and only counters, end in _total', () => {
  for (const [name, { type }] of Object.entries(METRICS)) {
    expect([name, type === 'counter']).toEqual([name, name.endsWith('_total')]);
  }
});

it('the shipped alerts use only metrics that exist', () => {
  const file = new URL('../../../docs/prometheus-rules.yml', import.meta.url);
  // The jobs for feeds and witnesses have metrics of their own.
  const asked = readFileSync(file, 'utf8').match(/evenkeel_(?!feed_|witness_)\w+/g)!;
  const known = [
    ...Object.keys(METRICS),
    ...Object.keys(HISTOGRAMS).map((name) => `${name}_bucket`),
  ];
  expect(asked.filter((name) => !known.includes(name))).toEqual([]);
});
