import { escaped } from '../html/escape.ts';
import { count, msText, percent, timeText } from '../html/figure-text.ts';
import type { Metrics } from '../metrics.ts';
import type { Report } from '../report.ts';

/**
 * The head has what was asked, what came of it, and the figures of the JSON line by the same names.
 */
export function headOf(report: Report): string {
  const { record, hypothesis, checks, verdict } = report;
  const failed = checks.filter(({ pass }) => !pass).length;
  const words =
    verdict === 'pass'
      ? `<p class="verdict ok">✓ <b data-field="verdict">pass</b>: all ${checks.length} checks hold</p>`
      : `<p class="verdict wrong">✗ <b data-field="verdict">fail</b>: ${failed} of ${checks.length} checks ${failed === 1 ? 'does' : 'do'} not hold</p>`;
  return `<header><p class="brand">Evenkeel · failure drill, <span data-field="mode">${record.mode}</span></p>
<h1 data-field="drill">${escaped(record.plan.drill)}</h1>
${words}
<blockquote>${escaped(hypothesis)}</blockquote>
${facts(report)}
</header>
${figures(report.metrics)}`;
}

function facts({ record }: Report): string {
  const { plan, servers, runHash, loadEndedMs, endedMs } = record;
  const { load } = plan;
  const zones = [...new Set(servers.map(({ zone }) => zone))];
  const shares = [
    [load.crossings, 'between units'],
    [load.twoPhase, 'two-phase'],
    [load.chains, 'chains'],
    [load.chains * (load.wideChains ?? 0), 'chains between units'],
    [load.reads, 'reads'],
    [load.special ?? 0, 'balancing or closing'],
    [load.newAccounts ?? 0, 'chains of new accounts'],
    [load.unnamed ?? 0, 'of posts and voids without accounts'],
    [load.earlyEnds ?? 0, 'of pending ones ended early'],
    [load.idClashes ?? 0, 'with the id of another'],
    [load.balances ?? 0, 'answered with balances'],
    [load.repeats, 'repeated'],
  ] as const;
  const mix = shares
    .filter(([share]) => share > 0)
    .map(([share, what]) => `${percent(share)} ${what}`);
  const rate = `${count(load.perSecond)} requests a second${load.shape === 'steady' ? '' : `, as a ${load.shape} has them`}`;
  const rows: readonly (readonly [string, string, string?])[] = [
    [
      'topology',
      `<span data-field="topology">${plan.topology}</span> over ${escaped(zones.join(', '))}`,
    ],
    ['leaders', `${plan.weights} over the zones`],
    ['units', `${plan.units}`],
    ['seed', `<span data-field="seed">${plan.seed}</span>`],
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

function figures(metrics: Metrics): string {
  const { latencyMs, requests } = metrics;
  const ms = (value: number | null) => (value === null ? 'never' : msText(value));
  const tiles: readonly (readonly [string, string, string, string])[] = [
    [
      'availability',
      'availability',
      percent(metrics.availability),
      `(unit, 100 ms) pairs with a success; ${count(metrics.pairs.failed)} of ${count(metrics.pairs.counted)} without`,
    ],
    [
      'answered_within_2s',
      'answered within 2 s',
      percent(metrics.answeredWithin2s),
      `of ${count(requests.offered)} requests, from when they fell due`,
    ],
    [
      'acknowledged_lost',
      'acknowledged, lost',
      count(metrics.acknowledgedLost),
      'recovery point: so many transfers',
    ],
    [
      'rto_ms',
      'recovery time',
      ms(metrics.rtoMs),
      'fault to first success of the last unit interrupted',
    ],
    [
      'longest_gap_ms',
      'longest gap',
      msText(metrics.longestGapMs),
      'of any unit, between successes while asked',
    ],
    ['latency_ms.p50', 'latency, p50', ms(latencyMs.p50), 'from due to answered, all requests'],
    [
      'latency_ms.p99',
      'latency, p99',
      ms(latencyMs.p99),
      'whoever was not served counts as slower',
    ],
    [
      'latency_ms.p999',
      'latency, p99.9',
      ms(latencyMs.p999),
      'over the whole load, faults included',
    ],
    [
      'offered_per_second',
      'offered',
      `${count(metrics.offeredPerSecond)} /s`,
      'requests, whether or not others were answered',
    ],
    [
      'transfers_per_second',
      'booked',
      `${count(metrics.transfersPerSecond)} /s`,
      'transfers, while the load lasted',
    ],
    [
      'acknowledged',
      'acknowledged',
      count(metrics.acknowledged),
      'transfers, each sought in all books',
    ],
    [
      '',
      'not served',
      count(requests.failed + requests.open),
      `${count(requests.sentAgain)} were sent again, ${count(requests.refused)} refused by rule`,
    ],
  ];
  const html = tiles.map(
    ([field, name, value, about]) =>
      `<div><dt>${name}</dt><dd${field === '' ? '' : ` data-field="${field}"`}>${value}</dd><dd class="about">${about}</dd></div>`,
  );
  return `<dl class="figures">${html.join('')}</dl>`;
}
