import { clusterOf, topologyText } from '../../plan/cluster.ts';
import { lossText } from '../cities.ts';
import { clusterFacts } from '../cluster-text.ts';
import { count, msText, percent, timeText } from '../html/format.ts';
import { escaped, section, tiles } from '../html/html.ts';
import type { RunReport } from '../report.ts';
import { safeText, unboundedText } from '../report.ts';

/** Maximum number of failed checks that the report's header names. */
const FAILED_NAMED_MAX = 3;

/**
 * Renders the report's header: drill, hypothesis and verdict. It is short, so that the timeline is
 * on the first screen.
 */
export function headerOf(report: RunReport): string {
  const { record, hypothesis } = report;
  return `<header><p class="brand">Evenkeel · failure drill, <span data-field="mode">${record.mode}</span></p>
<h1 data-field="drill">${escaped(record.plan.drill)}</h1>
<blockquote>${escaped(hypothesis)}</blockquote>
${verdictLine(report)}${recoveryLine(report)}
</header>`;
}

function verdictLine(report: RunReport): string {
  const { checks, verdict, metrics } = report;
  if (verdict === 'pass' && report.isSafetyOnly)
    return `<p class="verdict">${safeText(report)}</p>`;
  if (verdict === 'pass') {
    return `<p class="verdict ok">✓ <b data-field="verdict">pass</b>: all ${checks.length} checks passed. The longest outage lasted ${timeText(metrics.longestGapMs)}.${unboundedText(report)}</p>`;
  }
  const failed = checks.filter(({ pass }) => !pass).map(({ check }) => check);
  const names = failed.slice(0, FAILED_NAMED_MAX);
  if (failed.length > names.length) names.push('…');
  return `<p class="verdict wrong">✗ <b data-field="verdict">fail</b>: ${failed.length} of ${checks.length} checks failed (${escaped(names.join(', '))})</p>`;
}

/**
 * Renders the recovery point and time (RPO, RTO) of a drill with a disaster promotion or an
 * arbiter, else nothing.
 */
function recoveryLine({ record: { cities }, metrics: { rtoMs } }: RunReport): string {
  if (!cities) return '';
  const time = rtoMs === null ? 'never' : msText(rtoMs);
  return `<p>Recovery point (RPO): <b>${lossText(cities)}</b>. Recovery time (RTO): <b>${time}</b>.</p>`;
}

/**
 * Renders the run's headline metrics, tagged with their JSON keys in `data-field`, and its setup.
 */
export function metricsSection(report: RunReport): string {
  return section('Figures', metricTiles(report), facts(report));
}

function facts({ record }: RunReport): string {
  const { plan, runHash, loadEndedMs, endedMs } = record;
  const { load } = plan;
  const { zones } = clusterOf(plan);
  const shares = [
    [load.crossings, 'between units'],
    [load.twoPhase, 'two-phase'],
    [load.chains, 'chains'],
    [load.chains * (load.wideChains ?? 0), 'chains between units'],
    [load.reads, 'reads'],
    [load.special ?? 0, 'balancing or closing'],
    [load.newAccounts ?? 0, 'chains of new accounts'],
    [load.unnamed ?? 0, 'of posts and voids without accounts'],
    [load.earlyEnds ?? 0, 'of holds resolved before their answer'],
    [load.idClashes ?? 0, 'with a reused id'],
    [load.balances ?? 0, 'answered with balances'],
    [load.repeats, 'repeated'],
  ] as const;
  const mix = shares
    .filter(([share]) => share > 0)
    .map(([share, what]) => `${percent(share)} ${what}`);
  const rate = `${count(load.perSecond)} requests per second${load.shape === 'steady' ? '' : `, shaped as a ${load.shape}`}`;
  const rows: readonly (readonly [string, string, string?])[] = [
    ['topology', `<span data-field="topology">${topologyText(plan)}</span>`],
    ['leader weights', zones.map(({ leaderWeight }) => leaderWeight).join(':')],
    ['units', `${plan.units}${plan.spareUnits ? `, ${plan.spareUnits} of them spare` : ''}`],
    ['seed', `<span data-field="seed">${plan.seed}</span>`],
    ...clusterFacts(plan).map(([name, text]) => [name, escaped(text), 'wide'] as const),
    ['load', `${timeText(loadEndedMs)}, then settled by ${timeText(endedMs)}`, 'wide'],
    ['offered', `${rate}; ${count(load.accounts)} accounts, ${load.popularity}`, 'wide'],
    ['mix', mix.length === 0 ? 'plain transfers' : mix.join(', '), 'wide'],
    [
      'run hash',
      runHash === null
        ? 'none: a live run'
        : `<code data-field="run_hash">${escaped(runHash)}</code>`,
      'wide',
    ],
  ];
  const html = rows.map(
    ([name, value, wide]) =>
      `<div${wide === undefined ? '' : ' class="wide"'}><dt>${name}</dt><dd>${value}</dd></div>`,
  );
  return `<dl class="facts">${html.join('')}</dl>`;
}

function metricTiles({ metrics, record: { cities } }: RunReport): string {
  const { availability, answeredWithin2s, acknowledgedLost, latencyMs, pairs, requests } = metrics;
  const ms = (value: number | null) => (value === null ? 'never' : msText(value));
  const latency = (key: keyof typeof latencyMs, name: string, about: string) => [
    `latency, ${name}`,
    ms(latencyMs[key]),
    about,
    `latency_ms.${key}`,
  ];
  return tiles([
    [
      'availability',
      percent(availability),
      `${count(pairs.failed)} of ${count(pairs.counted)} windows (100 ms of one unit) had no success`,
      'availability',
    ],
    [
      'answered within 2 s',
      percent(answeredWithin2s),
      `of ${count(requests.offered)} requests, retries included`,
      'answered_within_2s',
    ],
    [
      'transfers lost',
      count(acknowledgedLost),
      cities ? 'of those that had to be kept' : 'after being acknowledged (RPO)',
      'acknowledged_lost',
    ],
    ...(cities
      ? [
          [
            'recovery point',
            msText(cities.rpoMs),
            `a promotion lost ${count(cities.lost)} acknowledged transfers (RPO)`,
            'rpo_ms',
          ],
        ]
      : []),
    [
      'recovery time',
      ms(metrics.rtoMs),
      'from the fault until every unit answers again (RTO)',
      'rto_ms',
    ],
    [
      'longest gap',
      msText(metrics.longestGapMs),
      'without a success, in any unit with requests',
      'longest_gap_ms',
    ],
    latency('p50', 'p50', 'from when a request was due to its answer'),
    latency('p99', 'p99', 'unanswered requests count as the slowest'),
    latency('p999', 'p99.9', 'over the whole load, faults included'),
    [
      'offered',
      `${count(metrics.offeredPerSecond)} /s`,
      'requests, sent on schedule (open loop)',
      'offered_per_second',
    ],
    [
      'booked',
      `${count(metrics.transfersPerSecond)} /s`,
      'transfers, while the load lasted',
      'transfers_per_second',
    ],
    [
      'acknowledged',
      count(metrics.acknowledged),
      'transfers, each looked up in every replica',
      'acknowledged',
    ],
    [
      'not served',
      count(requests.failed + requests.open),
      `${count(requests.sentAgain)} were retried, ${count(requests.refused)} refused by the ledger's rules`,
    ],
  ]);
}
