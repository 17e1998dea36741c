import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { criticalTime, warningTime } from '../../system/tls/expiry.ts';

const RULES = fileURLToPath(new URL('../../../docs/prometheus-rules.yml', import.meta.url));
/** Samples come, and rules are evaluated, in this interval. */
const INTERVAL = '5s';
const LASTS_10_MIN = 'x120';

interface Scene {
  readonly what: string;
  /** Maps each series to its values in promtool's notation, without the part that repeats them. */
  readonly series: Readonly<Record<string, string>>;
  /** The alarms are checked at this time, or else after 2 minutes. */
  readonly at?: string;
  /** A scene of hours takes a longer interval. */
  readonly interval?: string;
  /** The labels and the summary of each alarm that must sound. An empty list means silence. */
  readonly sounds: readonly (readonly [
    labels: Readonly<Record<string, string>>,
    summary: string,
  ])[];
}

const a = 'job="evenkeel",instance="a"';
const b = 'job="evenkeel",instance="b"';
const PAGE = { severity: 'page' };
const TICKET = { severity: 'ticket' };
const JOB = { job: 'evenkeel' };
const AT_A = { ...JOB, instance: 'a' };
const UNIT = { unit: '1' };
const OVERDUE = [
  { ...AT_A, ...TICKET },
  'The certificate of a, or its CA, is overdue for renewal',
] as const;
const ENDING = [
  { ...AT_A, ...PAGE },
  'The certificate of a, or its CA, is about to expire',
] as const;

/**
 * Makes series of two clusters, which a label of the scrape configuration tells apart. All is well
 * in the first.
 */
function twoClusters(metric: string, well: string, ill: string): Record<string, string> {
  return {
    [`${metric}{${a},cluster="one",unit="1"}`]: well,
    [`${metric}{${b},cluster="two",unit="1"}`]: ill,
  };
}

/** Makes a histogram of a hundred requests in each interval, of which `quick` take less than a second. */
function durations(method: string, quick: string): Record<string, string> {
  const bucket = (le: string) =>
    `evenkeel_request_duration_seconds_bucket{${a},method="${method}",le="${le}"}`;
  return { [bucket('1')]: quick, [bucket('2.5')]: '0+100', [bucket('+Inf')]: '0+100' };
}
const IN_TWO = { ...JOB, cluster: 'two', ...UNIT };
/** These series last for 70 minutes. */
const NEW_COPY = {
  [`evenkeel_unit_commit_index{${b},unit="1"}`]: '20000x720 20000',
  [`evenkeel_unit_applied_index{${a},unit="1"}`]: '0x720 0',
};

const SCENES: Readonly<Record<string, readonly Scene[]>> = {
  EvenkeelAllServersDown: [
    {
      what: 'all servers down',
      series: { [`up{${a}}`]: '0', [`up{${b}}`]: '0' },
      sounds: [
        [{ ...JOB, ...PAGE }, 'No server of evenkeel  answers Prometheus, or none is configured'],
      ],
    },
    {
      what: 'no server known to Prometheus',
      series: { 'up{job="other",instance="c"}': '1' },
      sounds: [[PAGE, 'No server of   answers Prometheus, or none is configured']],
    },
    { what: 'one server down', series: { [`up{${a}}`]: '1', [`up{${b}}`]: '0' }, sounds: [] },
    {
      what: 'one cluster of two down',
      series: { 'up{job="evenkeel",cluster="one"}': '1', 'up{job="evenkeel",cluster="two"}': '0' },
      sounds: [
        [
          { ...JOB, cluster: 'two', ...PAGE },
          'No server of evenkeel two answers Prometheus, or none is configured',
        ],
      ],
    },
  ],
  EvenkeelClustersMixed: [
    {
      what: 'two clusters under the same labels',
      series: {
        [`evenkeel_unit_leader{${a},unit="1"}`]: '1',
        [`evenkeel_unit_leader{${b},unit="1"}`]: '1',
      },
      sounds: [
        [
          { ...JOB, ...UNIT, ...PAGE },
          "Several clusters are scraped as evenkeel  and mask each other's alerts: give each its own cluster label",
        ],
      ],
    },
    {
      what: 'two clusters with a label each',
      series: twoClusters('evenkeel_unit_leader', '1', '1'),
      sounds: [],
    },
  ],
  EvenkeelArbiterSilent: [
    {
      what: 'a bucket that answers',
      series: { [`evenkeel_arbiter_silent{${a}}`]: '0' },
      sounds: [],
    },
    {
      what: 'one server of two',
      series: { [`evenkeel_arbiter_silent{${a}}`]: '1', [`evenkeel_arbiter_silent{${b}}`]: '0' },
      sounds: [
        [
          { ...AT_A, ...TICKET },
          'a cannot use the arbiter, so the loss of a city may stop the bank',
        ],
      ],
    },
  ],
  EvenkeelFirstCityAlone: [
    {
      what: 'a far server that stays away',
      series: { [`evenkeel_arbiter_both{${a}}`]: '0' },
      at: '6m',
      sounds: [
        [
          { ...JOB, ...TICKET },
          'evenkeel  commits in its first city alone, without the far server in the second city',
        ],
      ],
    },
    { what: 'both cities', series: { [`evenkeel_arbiter_both{${a}}`]: '1' }, at: '6m', sounds: [] },
  ],
  EvenkeelMoneyOnItsWay: [
    {
      what: 'a crossing that is stuck in one cluster of two',
      series: twoClusters('evenkeel_unit_oldest_crossing_age_seconds', '0', '90'),
      sounds: [[{ ...IN_TWO, ...PAGE }, 'A transfer out of unit 1 has been in flight for 1m 30s']],
    },
    {
      what: 'crossings that take their usual time',
      series: twoClusters('evenkeel_unit_oldest_crossing_age_seconds', '0.1', '0.3'),
      sounds: [],
    },
  ],
  EvenkeelTransfersSlow: [
    {
      what: 'two slow transfers in a hundred',
      series: durations('Ledger/SubmitTransfers', '0+98'),
      at: '8m',
      sounds: [
        [{ ...JOB, ...TICKET }, 'One in a hundred transfers of evenkeel  takes more than a second'],
      ],
    },
    {
      what: 'quick transfers beside slow reports',
      series: {
        ...durations('Ledger/CreateTransfers', '0+100'),
        ...durations('Bank/GetReport', '0+1'),
      },
      at: '8m',
      sounds: [],
    },
  ],
  EvenkeelUnitWithoutLeader: [
    {
      what: 'a unit that nobody leads, while that of another cluster is led',
      series: twoClusters('evenkeel_unit_leader', '1', '0'),
      sounds: [[{ ...IN_TWO, ...PAGE }, 'Unit 1 has no leader and cannot book']],
    },
    {
      what: 'a unit whose copies are all on servers that are down',
      series: { [`evenkeel_unit_unanswered_requests{${a},unit="1"}`]: '0' },
      sounds: [[{ ...JOB, ...UNIT, ...PAGE }, 'Unit 1 has no leader and cannot book']],
    },
    {
      what: 'a leader whose scrape fails',
      series: {
        [`up{${a}}`]: '0',
        [`evenkeel_unit_leader{${b},unit="1"}`]: '0',
        [`evenkeel_unit_leader_known{${b},unit="1"}`]: '1',
      },
      sounds: [],
    },
    {
      what: 'servers of 0.5.0 with a job each',
      series: {
        'evenkeel_unit_leader{job="evenkeel-a",instance="a",unit="1"}': '1',
        'evenkeel_unit_leader{job="evenkeel-b",instance="b",unit="1"}': '0',
      },
      sounds: [],
    },
    {
      what: 'two clusters with a job each, and no label',
      series: {
        'evenkeel_unit_leader{job="evenkeel-retail",instance="a",unit="1"}': '1',
        'evenkeel_unit_leader{job="evenkeel-retail",instance="b",unit="1"}': '0',
        'evenkeel_unit_leader{job="evenkeel-cards",instance="a",unit="1"}': '0',
        'evenkeel_unit_leader{job="evenkeel-cards",instance="b",unit="1"}': '0',
      },
      sounds: [
        [{ job: 'evenkeel-cards', ...UNIT, ...PAGE }, 'Unit 1 has no leader and cannot book'],
      ],
    },
    {
      what: 'a unit with one leader',
      series: {
        'evenkeel_unit_unanswered_requests{job="evenkeel",instance="c",unit="1"}': '0',
        [`evenkeel_unit_leader{${a},unit="1"}`]: '1',
        [`evenkeel_unit_leader{${b},unit="1"}`]: '0',
      },
      sounds: [],
    },
  ],
  EvenkeelUnitStandsStill: [
    {
      what: 'a leader without room on its disk',
      series: {
        [`evenkeel_unit_standstill{${a},unit="1"}`]: '1',
        [`evenkeel_unit_leader{${a},unit="1"}`]: '1',
      },
      sounds: [[{ ...AT_A, ...UNIT, ...PAGE }, 'Unit 1 has a leader, a, that cannot book']],
    },
    {
      what: 'a leader whose entries no majority takes',
      series: {
        [`evenkeel_unit_last_index{${a},unit="1"}`]: '12',
        [`evenkeel_unit_commit_index{${a},unit="1"}`]: '11',
        [`evenkeel_unit_leader{${a},unit="1"}`]: '1',
      },
      sounds: [[{ ...AT_A, ...UNIT, ...PAGE }, 'Unit 1 has a leader, a, that cannot book']],
    },
    {
      what: 'a busy leader that always has entries in flight',
      series: {
        [`evenkeel_unit_last_index{${a},unit="1"}`]: '15+10',
        [`evenkeel_unit_commit_index{${a},unit="1"}`]: '10+10',
        [`evenkeel_unit_leader{${a},unit="1"}`]: '1',
      },
      sounds: [],
    },
    {
      what: 'a full disk elsewhere',
      series: {
        [`evenkeel_unit_standstill{${a},unit="1"}`]: '1',
        [`evenkeel_unit_leader{${a},unit="1"}`]: '0',
      },
      sounds: [],
    },
  ],
  EvenkeelTimeAhead: [
    {
      what: 'bookings of tomorrow',
      series: twoClusters('evenkeel_unit_time_ahead_seconds', '0', '86400'),
      sounds: [
        [
          { ...IN_TWO, ...PAGE },
          'The timestamps of unit 1 are 1d 0h 0m 0s ahead of the clock, so its holds expire late',
        ],
      ],
    },
    {
      what: 'clocks as far apart as they may be',
      series: twoClusters('evenkeel_unit_time_ahead_seconds', '0', '0.5'),
      sounds: [],
    },
  ],
  EvenkeelBooksDiffer: [
    {
      what: 'a replica with other books',
      series: { [`evenkeel_unit_books_differ{${a},unit="1"}`]: '1' },
      sounds: [
        [{ ...AT_A, ...UNIT, ...PAGE }, 'The replica of unit 1 on a differs from its leader'],
      ],
    },
    {
      what: 'equal books',
      series: { [`evenkeel_unit_books_differ{${a},unit="1"}`]: '0' },
      sounds: [],
    },
  ],
  EvenkeelHistoryDiverged: [
    {
      what: 'a peer with another history',
      series: { [`evenkeel_history_diverged{${a},peer="2"}`]: '1' },
      sounds: [
        [
          { ...AT_A, peer: '2', ...PAGE },
          'a and server 2 have committed different entries; acknowledged transfers may be lost, and can be salvaged',
        ],
      ],
    },
    {
      what: 'one history',
      series: { [`evenkeel_history_diverged{${a},peer="2"}`]: '0' },
      sounds: [],
    },
  ],
  EvenkeelBooksCorrupt: [
    {
      what: 'a replica that has found corruption',
      series: { [`evenkeel_unit_books_corrupt{${a},unit="1"}`]: '1' },
      sounds: [
        [
          { ...AT_A, ...UNIT, ...TICKET },
          'a has found its books of unit 1 corrupt and fetches them again; check its disk',
        ],
      ],
    },
    {
      what: 'sound books',
      series: { [`evenkeel_unit_books_corrupt{${a},unit="1"}`]: '0' },
      sounds: [],
    },
  ],
  EvenkeelCorruptionFound: [
    ...['0x5 1', '1'].map(
      (values): Scene => ({
        what: `a counter that reads ${values}`,
        series: { [`evenkeel_corruptions_total{${a},files="log"}`]: values },
        sounds: [
          [
            { ...AT_A, files: 'log', ...TICKET },
            'a has found corruption in its log files; check its disk',
          ],
        ],
      }),
    ),
    {
      what: 'a finding of two days ago',
      series: { [`evenkeel_corruptions_total{${a},files="log"}`]: '0 1' },
      interval: '1h',
      at: '2d',
      sounds: [],
    },
  ],
  EvenkeelCheckOverdue: [
    {
      what: 'a check of nine days ago',
      series: { [`evenkeel_unit_checked_timestamp_seconds{${a},unit="1"}`]: '1' },
      interval: '2h',
      at: '9d',
      sounds: [[{ ...AT_A, ...UNIT, ...TICKET }, 'The background check of unit 1 on a is overdue']],
    },
    {
      what: 'a check of a week ago',
      series: { [`evenkeel_unit_checked_timestamp_seconds{${a},unit="1"}`]: '1' },
      interval: '2h',
      at: '7d',
      sounds: [],
    },
  ],
  EvenkeelDiskFull: [
    {
      what: 'requests that no disk had room for',
      series: { [`evenkeel_requests_total{${a},outcome="disk_full"}`]: '0+1' },
      sounds: [
        [
          { ...AT_A, outcome: 'disk_full', ...PAGE },
          "Requests are refused because a leader's disk is full",
        ],
      ],
    },
    {
      what: 'other refusals, and old ones',
      series: {
        [`evenkeel_requests_total{${a},outcome="refused"}`]: '0+1',
        [`evenkeel_requests_total{${a},outcome="disk_full"}`]: '7',
      },
      sounds: [],
    },
  ],
  EvenkeelFillsUp: [
    {
      what: 'a disk that lasts a week',
      at: '65m',
      series: { [`evenkeel_time_until_full_seconds{${a},resource="disk"}`]: '604800x720 604800' },
      sounds: [
        [
          { ...AT_A, resource: 'disk', ...TICKET },
          'a runs out of capacity (disk) in less than 90 days',
        ],
      ],
    },
    {
      what: 'memory that lasts a year',
      at: '65m',
      series: {
        [`evenkeel_time_until_full_seconds{${a},resource="memory"}`]: '31536000x720 31536000',
      },
      sounds: [],
    },
  ],
  EvenkeelServerDown: [
    {
      what: 'a server that is down',
      series: { [`up{${a}}`]: '0' },
      sounds: [
        [{ ...AT_A, ...TICKET }, 'a does not answer: one more failure may stop the cluster'],
      ],
    },
    { what: 'servers that answer', series: { [`up{${a}}`]: '1' }, sounds: [] },
  ],
  EvenkeelPeerNotHeard: [
    {
      what: 'a cut line',
      series: { [`evenkeel_peer_heard{${a},peer="2"}`]: '0' },
      sounds: [[{ ...AT_A, peer: '2', ...TICKET }, 'a does not hear server 2']],
    },
    {
      what: 'a line that holds',
      series: { [`evenkeel_peer_heard{${a},peer="2"}`]: '1' },
      sounds: [],
    },
  ],
  EvenkeelRoundTripSlow: [
    ...[
      ['0.031x100 0.35', '350ms'],
      ['0.031x100 0.15', '150ms'],
    ].map(
      ([values, mean]): Scene => ({
        what: `round trips of ${values}`,
        series: { [`evenkeel_peer_round_trip_seconds{${a},peer="3"}`]: values! },
        interval: '1m',
        at: '2h10m',
        sounds: [
          [{ ...AT_A, peer: '3', ...TICKET }, `A round trip from a to server 3 takes ${mean}`],
        ],
      }),
    ),
    {
      what: 'a far city',
      series: { [`evenkeel_peer_round_trip_seconds{${a},peer="3"}`]: '0.35' },
      interval: '1m',
      at: '1h',
      sounds: [],
    },
  ],
  EvenkeelZoneDrained: ['3h', '5h'].map((at) => ({
    what: `a drain of ${at}`,
    series: { [`evenkeel_zone_drained{${a},zone="hz1"}`]: '1' },
    interval: '5m',
    at,
    sounds:
      at === '3h'
        ? []
        : [
            [
              { ...JOB, zone: 'hz1', ...TICKET },
              'Zone hz1 has been drained for hours, and leads no unit',
            ],
          ],
  })),
  EvenkeelBackupMissing: ['2h', '4h'].map((at) => ({
    what: `no backup for ${at}`,
    series: { [`evenkeel_last_backup_timestamp_seconds{${a}}`]: '0' },
    interval: '1h',
    at,
    sounds: at === '2h' ? [] : [[{ ...JOB, ...TICKET }, 'evenkeel  has never been backed up']],
  })),
  EvenkeelBackupOverdue: ['154800', '165600'].map((newest) => ({
    what: `a backup at second ${newest}, of which one server knows`,
    series: {
      [`evenkeel_last_backup_timestamp_seconds{${a}}`]: newest,
      [`evenkeel_last_backup_timestamp_seconds{${b}}`]: '1',
    },
    interval: '1h',
    at: '2d',
    sounds:
      newest === '165600'
        ? []
        : [[{ ...JOB, ...TICKET }, 'The last backup of evenkeel  is 5h 0m 0s old']],
  })),
  EvenkeelReplicaBehind: [
    {
      what: 'a replica that is left behind',
      at: '7m',
      series: {
        [`evenkeel_unit_commit_index{${b},unit="1"}`]: '20000',
        [`evenkeel_unit_applied_index{${b},unit="1"}`]: '20000',
        [`evenkeel_unit_applied_index{${a},unit="1"}`]: '5000',
      },
      sounds: [[{ ...AT_A, ...UNIT, ...TICKET }, 'a is 15000 entries behind in unit 1']],
    },
    { what: 'a new copy on its way', at: '30m', series: NEW_COPY, sounds: [] },
    {
      what: 'a new copy that never arrives',
      at: '70m',
      series: NEW_COPY,
      sounds: [[{ ...AT_A, ...UNIT, ...TICKET }, 'a is 20000 entries behind in unit 1']],
    },
    {
      what: 'a second cluster that has booked less',
      at: '7m',
      series: {
        ...twoClusters('evenkeel_unit_commit_index', '20000', '5000'),
        ...twoClusters('evenkeel_unit_applied_index', '20000', '5000'),
      },
      sounds: [],
    },
  ],
  EvenkeelAuditDiffers: [
    {
      what: 'another audit log',
      series: { [`evenkeel_audit_differs{${a},log="3"}`]: '1' },
      sounds: [[{ ...AT_A, log: '3', ...PAGE }, 'a and another server disagree on audit log 3']],
    },
    { what: 'the same', series: { [`evenkeel_audit_differs{${a},log="3"}`]: '0' }, sounds: [] },
  ],
  EvenkeelAuditBehind: [
    {
      what: 'no checkpoint of one log, and another that stands still',
      at: '3m',
      series: {
        [`evenkeel_audit_unsigned_seconds{${a},log="3"}`]: '70',
        [`evenkeel_audit_stopped{${a},log="4"}`]: '1',
      },
      sounds: ['3', '4'].map((log) => [
        { ...AT_A, log, ...TICKET },
        `a has no new signed checkpoint of audit log ${log}`,
      ]),
    },
    {
      what: 'checkpoints each second',
      series: {
        [`evenkeel_audit_unsigned_seconds{${a},log="3"}`]: '0.4',
        [`evenkeel_audit_stopped{${a},log="3"}`]: '0',
      },
      sounds: [],
    },
  ],
  EvenkeelAccessLogFailing: [
    {
      what: 'a log that fails',
      series: { [`evenkeel_access_log_failing{${a}}`]: '1' },
      sounds: [[{ ...AT_A, ...PAGE }, "a can't write its access log"]],
    },
    { what: 'a sound log', series: { [`evenkeel_access_log_failing{${a}}`]: '0' }, sounds: [] },
  ],
  EvenkeelAccessLogFillsUp: [
    {
      what: 'little room',
      series: { [`evenkeel_access_log_used_ratio{${a}}`]: '0.8' },
      sounds: [
        [
          { ...AT_A, ...TICKET },
          'The access log of a is filling up: run the backup with --access-log',
        ],
      ],
    },
    { what: 'room', series: { [`evenkeel_access_log_used_ratio{${a}}`]: '0.7' }, sounds: [] },
  ],
  EvenkeelSecuritySettingsDiffer: [
    {
      what: 'another administrator on one server',
      interval: '20s',
      at: '35m',
      series: {
        [`evenkeel_security_setting_digest{${a},setting="access.administrators"}`]: '7',
        [`evenkeel_security_setting_digest{${b},setting="access.administrators"}`]: '8',
        [`evenkeel_security_setting_digest{${a},setting="tls.caFile"}`]: '9',
        [`evenkeel_security_setting_digest{${b},setting="tls.caFile"}`]: '9',
      },
      sounds: [
        [
          { ...JOB, ...TICKET, setting: 'access.administrators' },
          "The servers differ in access.administrators: 'evenkeel status' shows which servers",
        ],
      ],
    },
    {
      what: 'the same settings',
      series: {
        [`evenkeel_security_setting_digest{${a},setting="tls.caFile"}`]: '9',
        [`evenkeel_security_setting_digest{${b},setting="tls.caFile"}`]: '9',
      },
      sounds: [],
    },
  ],
  EvenkeelServerAiling: [
    {
      what: 'a server that names its problem',
      series: {
        [`evenkeel_ailing{${a}}`]: '1',
        [`evenkeel_health_problem{${a},problem="disk stalled"}`]: '1',
      },
      sounds: [[{ ...AT_A, ...TICKET }, 'a is unhealthy and does not lead: disk stalled']],
    },
    {
      what: 'a server that gives its units away',
      series: { [`evenkeel_ailing{${a}}`]: '1' },
      sounds: [
        [
          { ...AT_A, ...TICKET },
          'a is unhealthy and does not lead: check its disk, load and clock',
        ],
      ],
    },
    { what: 'a server that is well', series: { [`evenkeel_ailing{${a}}`]: '0' }, sounds: [] },
  ],
  EvenkeelClockOff: [
    {
      what: 'a clock that is slow',
      at: '7m',
      series: { [`evenkeel_clock_error_seconds{${a}}`]: '-0.3' },
      sounds: [
        [{ ...AT_A, ...TICKET }, 'The clock of a is off by 0.3 s; at 0.5 s it stops leading'],
      ],
    },
    {
      what: 'clocks that agree',
      at: '7m',
      series: { [`evenkeel_clock_error_seconds{${a}}`]: '0.01' },
      sounds: [],
    },
  ],
  EvenkeelClockJumped: [
    {
      what: 'a jump of a day',
      at: '7m',
      series: { [`evenkeel_clock_jump_seconds{${a}}`]: '86400' },
      sounds: [
        [
          { ...AT_A, ...PAGE },
          'The clock of a has jumped ahead and is ignored; correct it before the server restarts',
        ],
      ],
    },
    {
      what: 'no jump',
      at: '7m',
      series: { [`evenkeel_clock_jump_seconds{${a}}`]: '0' },
      sounds: [],
    },
  ],
  EvenkeelFarServerNotPromotable: [
    {
      what: 'a far server that reports nothing',
      series: { [`evenkeel_far_servers{${a}}`]: '1' },
      at: '6m',
      sounds: [
        [
          { ...JOB, ...TICKET },
          "No far server of evenkeel  could be promoted if the first city were lost: 'evenkeel status' says why",
        ],
      ],
    },
    {
      what: 'a far server that is ready',
      series: { [`evenkeel_far_servers{${a}}`]: '1', [`evenkeel_promotable{${b}}`]: '1' },
      at: '6m',
      sounds: [],
    },
    { what: 'one city', series: { [`evenkeel_far_servers{${a}}`]: '0' }, at: '6m', sounds: [] },
  ],
  EvenkeelFarServerBehind: [
    {
      what: 'a far server that is cut off',
      series: { [`evenkeel_promotion_loss_seconds{${b}}`]: '90' },
      sounds: [[{ ...JOB, ...TICKET }, 'A promotion would lose the last 1m 30s of writes']],
    },
    {
      what: 'a healthy line',
      series: { [`evenkeel_promotion_loss_seconds{${b}}`]: '0.03' },
      sounds: [],
    },
  ],
  EvenkeelCertificateExpires: [
    { what: 'a short life at its start', series: ofTwelveHours(12), sounds: [] },
    { what: 'a missed renewal', series: ofTwelveHours(2), sounds: [OVERDUE] },
    { what: "an older server's end that is near", series: endsInDays(30), sounds: [OVERDUE] },
    { what: 'one that is further', series: endsInDays(31), sounds: [] },
  ],
  EvenkeelCertificateLastDay: [
    { what: 'a missed renewal', series: ofTwelveHours(2), sounds: [] },
    { what: 'a short life at its end', series: ofTwelveHours(0.5), sounds: [ENDING] },
    { what: "an older server's end that is near", series: endsInDays(1), sounds: [ENDING] },
    { what: 'one that is further', series: endsInDays(2), sounds: [] },
  ],
  EvenkeelCertificateFilesRefused: [
    {
      what: 'files that stay bad',
      series: { [`evenkeel_tls_files_refused{${a},problem="why"}`]: '1' },
      sounds: [[{ ...AT_A, ...TICKET, problem: 'why' }, "a can't use its certificate files: why"]],
    },
    { what: 'good files', series: { [`evenkeel_tls_files_refused{${a}}`]: '0' }, sounds: [] },
  ],
  EvenkeelClientCertificateExpires: [
    {
      what: 'a caller whose certificate two servers have seen',
      series: Object.fromEntries(
        [a, b].map((at) => [
          `evenkeel_tls_client_certificate_expiry_timestamp_seconds{${at},client="cert:cards"}`,
          '86400',
        ]),
      ),
      sounds: [
        [
          { ...JOB, client: 'cert:cards', ...TICKET },
          'The certificate of cert:cards is overdue for renewal',
        ],
      ],
    },
    { what: 'no such caller', series: { [`up{${a}}`]: '1' }, sounds: [] },
  ],
  EvenkeelTokenKeysFailing: [
    {
      what: 'a provider that stays away',
      at: '7m',
      series: { [`evenkeel_token_keys_failing{${a},issuer="id"}`]: '1' },
      sounds: [
        [
          { ...AT_A, ...TICKET, issuer: 'id' },
          "a can't read the keys of id, and will refuse tokens signed with a new key",
        ],
      ],
    },
    {
      what: 'a short outage',
      series: { [`evenkeel_token_keys_failing{${a},issuer="id"}`]: '1' },
      sounds: [],
    },
  ],
  EvenkeelDayOverdue: [
    {
      what: 'a day that stays open while another server takes over the report',
      series: {
        [`evenkeel_days_overdue{${a},ledger="978"}`]: '1x100 stale _',
        [`evenkeel_days_overdue{${b},ledger="978"}`]: '_x106 1',
        [`evenkeel_days_overdue{${b},ledger="840"}`]: '_x106 0',
      },
      at: '16m',
      sounds: [
        [
          { ...JOB, ledger: '978', ...PAGE },
          "Ledger 978 has not closed a business day that has ended: repayments are refused from an hour after that day's midnight",
        ],
      ],
    },
    {
      what: 'a day that is closed ten minutes after midnight',
      series: { [`evenkeel_days_overdue{${a},ledger="978"}`]: '1x120 0' },
      at: '16m',
      sounds: [],
    },
  ],
  EvenkeelInstitutionUnreadable: [
    {
      what: 'control records that stay unreadable',
      series: { [`evenkeel_institution_unreadable{${a},ledger="978"}`]: '1x120 1' },
      at: '16m',
      sounds: [
        [
          { ...JOB, ledger: '978', ...PAGE },
          "The control records of ledger 978 can't be read, so it can't close its days",
        ],
      ],
    },
    {
      what: 'control records that one read fails on',
      series: { [`evenkeel_institution_unreadable{${a},ledger="978"}`]: '1x6 stale _' },
      at: '16m',
      sounds: [],
    },
  ],
  EvenkeelInterestOverdue: [
    {
      what: 'interest that is not booked for six hours',
      series: { [`evenkeel_days_unworked{${a},ledger="978"}`]: '1x360 1' },
      interval: '1m',
      at: '6h1m',
      sounds: [
        [
          { ...JOB, ledger: '978', ...TICKET },
          'Ledger 978 has not booked the interest of a closed day',
        ],
      ],
    },
    {
      what: 'work that takes an hour',
      series: { [`evenkeel_days_unworked{${a},ledger="978"}`]: '1x60 0x300 0' },
      interval: '1m',
      at: '6h1m',
      sounds: [],
    },
  ],
  EvenkeelErasurePending: [
    {
      what: 'an erasure that one server does not finish',
      series: {
        [`evenkeel_erasures_pending{${a}}`]: '1x120 1',
        [`evenkeel_erasures_pending{${b}}`]: '1x12 0x120 0',
      },
      at: '16m',
      sounds: [[{ ...AT_A, ...TICKET }, 'The files of a may still hold erased notes']],
    },
    {
      what: 'two erasures that take a minute each',
      series: { [`evenkeel_erasures_pending{${a}}`]: '1x12 0x168 1x12 0' },
      at: '16m',
      sounds: [],
    },
  ],
  EvenkeelFeedBehind: [
    {
      what: 'one unit of two that is far behind',
      series: {
        'evenkeel_feed_lag_seconds{job="feed",feed="lake",unit="1"}': '0',
        'evenkeel_feed_lag_seconds{job="feed",feed="lake",unit="2"}': '1200',
      },
      sounds: [
        [
          { job: 'feed', feed: 'lake', ...TICKET },
          'The target of feed lake is 20m 0s behind the ledger',
        ],
      ],
    },
    {
      what: 'a feed that gathers for some minutes',
      series: { 'evenkeel_feed_lag_seconds{job="feed",feed="lake",unit="1"}': '300' },
      sounds: [],
    },
  ],
  EvenkeelWitnessRefused: [
    { what: 'no refusal', series: { 'evenkeel_witness_refused{witness="w"}': '0' }, sounds: [] },
    {
      what: 'one of two witnesses refuses',
      series: {
        'evenkeel_witness_refused{witness="v"}': '0',
        'evenkeel_witness_refused{witness="w"}': '1',
      },
      sounds: [[{ witness: 'w', ...PAGE }, 'The witness w refuses to cosign the audit logs']],
    },
  ],
  EvenkeelWitnessOverdue: [
    { what: 'a cosignature two intervals ago', interval: '60', end: '', isOverdue: false },
    { what: 'none for more than three', interval: '10', end: '', isOverdue: true },
    { what: 'a job that has stopped', interval: '10', end: ' stale _', isOverdue: true },
  ].map(({ what, interval, end, isOverdue }) => ({
    what,
    series: {
      'evenkeel_witness_cosigned_timestamp_seconds{witness="w"}': `1${end}`,
      'evenkeel_witness_interval_seconds{witness="w"}': `${interval}${end}`,
    },
    sounds: isOverdue
      ? [
          [
            { witness: 'w', ...TICKET },
            'The witness w has cosigned no checkpoint for three intervals of its job',
          ],
        ]
      : [],
  })),
};

/** The time of promtool begins at 0. */
function endsInDays(days: number): Scene['series'] {
  return { [`evenkeel_tls_certificate_expiry_timestamp_seconds{${a}}`]: `${days * 86_400}` };
}

function ofTwelveHours(hoursLeft: number): Scene['series'] {
  const untilMs = hoursLeft * 3_600_000;
  const chain = [{ fromMs: untilMs - 12 * 3_600_000, untilMs }];
  const times = { expiry: untilMs, warning: warningTime(chain), critical: criticalTime(chain) };
  return Object.fromEntries(
    Object.entries(times).map(([name, ms]) => [
      `evenkeel_tls_certificate_${name}_timestamp_seconds{${a}}`,
      `${ms / 1_000}`,
    ]),
  );
}

/** The alerts that compare a cluster's servers, and so have the label `server_group`. */
const ACROSS_JOBS = new Set(
  readFileSync(RULES, 'utf8')
    .split('- alert: ')
    .flatMap((rule) => (rule.includes('(server_group)') ? /^\w+/.exec(rule)![0] : [])),
);

function promtool(...args: string[]) {
  return spawnSync('promtool', args, { encoding: 'utf8' });
}

/** Gives the scene in the form that promtool reads. JSON is valid YAML. */
function testFile(alarm: string, { series, at, interval = INTERVAL, sounds }: Scene): object {
  // Prometheus has a series `up` for each server that it scrapes.
  const targets = Object.keys(series).map(
    (name) => `up{${name.match(/\b(job|instance|cluster)="[^"]*"/g)?.join() ?? ''}}`,
  );
  const all = { ...Object.fromEntries(targets.map((name) => [name, '1x720 1'])), ...series };
  const anchor = alarm.replace('Evenkeel', '').toLowerCase();
  return {
    rule_files: [RULES],
    evaluation_interval: interval,
    tests: [
      {
        interval,
        input_series: Object.entries(all).map(([name, values]) => ({
          series: name,
          values: `${values}${LASTS_10_MIN}`,
        })),
        alert_rule_test: [
          {
            eval_time: at ?? '2m',
            alertname: alarm,
            exp_alerts: sounds.map(([labels, summary]) => ({
              exp_labels: ACROSS_JOBS.has(alarm) ? { ...labels, server_group: labels.job } : labels,
              exp_annotations: { summary, runbook_url: `docs/operate/alerts.md#${anchor}` },
            })),
          },
        ],
      },
    ],
  };
}

it('each alert has a case in which it fires, and one in which it does not', () => {
  const alarms = [...readFileSync(RULES, 'utf8').matchAll(/- alert: (\w+)/g)].map(
    ([, name]) => name,
  );
  expect(Object.keys(SCENES)).toEqual(alarms);
  for (const [alarm, scenes] of Object.entries(SCENES)) {
    const sounding = scenes.filter(({ sounds }) => sounds.length > 0).length;
    expect([alarm, sounding > 0, sounding < scenes.length]).toEqual([alarm, true, true]);
  }
});

const isMissing = promtool('--version').error !== undefined && process.env.CI === undefined;

it.skipIf(isMissing)(
  `each sounds when it should, and only then${isMissing ? ': needs promtool, of the Debian package prometheus' : ''}`,
  () => {
    const folder = mkdtempSync(join(tmpdir(), 'evenkeel-rules-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const files = Object.entries(SCENES).flatMap(([alarm, scenes]) =>
      scenes.map((scene, i) => {
        const file = join(folder, `${alarm}, scene ${i + 1}.yml`);
        writeFileSync(file, JSON.stringify(testFile(alarm, scene)));
        return file;
      }),
    );
    const { status, stdout, stderr } = promtool('test', 'rules', ...files);
    expect([
      status,
      status === 0 ? '' : (stdout + stderr).replace(/^Unit Testing.*\n *SUCCESS\n+/gm, ''),
    ]).toEqual([0, '']);
  },
);
