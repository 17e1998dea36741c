import { documentOf } from '../../sim/report/html/document.ts';
import { count, msText, timeText } from '../../sim/report/html/format.ts';
import { escaped, passed, section, table, tiles } from '../../sim/report/html/html.ts';
import { CHART_STYLE, gapChart } from './gap-chart.ts';
import { FAULTS } from './plan.ts';
import {
  type FailoverReport,
  type GapStats,
  gapsOf,
  isOk,
  type RoundReport,
  spread,
  summarize,
} from './report.ts';

/**
 * Renders a failover report as a self-contained HTML page. `again` is the command that repeats the
 * run.
 */
export function failoverPage(report: FailoverReport, again: string): string {
  const { rounds, seed } = report;
  const bitten = rounds.filter((round) => round.bitten);
  const body = [
    headOf(report),
    figures(report, bitten),
    gapsSection(bitten),
    faultsSection(rounds),
    roundsSection(rounds),
    section(
      'Again',
      '<p>This command repeats the faults and the load. Times differ from run to run.</p>',
      `<pre><code>${escaped(again)}</code></pre>`,
    ),
  ];
  return documentOf({
    title: `Evenkeel failover, seed ${seed}: ${isOk(report) ? 'pass' : 'fail'}`,
    style: CHART_STYLE,
    body: body.join('\n'),
  });
}

function headOf(report: FailoverReport): string {
  const { rounds, units, seed, perSecond, seconds } = report;
  return `<header><p class="brand">Evenkeel · failover, three zones of real processes</p>
<h1>What clients see when servers fail</h1>
${verdict(report)}
<blockquote>No acknowledged transfer may be lost or doubled, and no refused one booked. Debits must
equal credits, and the books of all zones must be equal and consistent with their rows.</blockquote>
<dl class="facts">
<div><dt>rounds</dt><dd>${count(rounds.length)} in ${timeText(seconds * 1_000)}</dd></div>
<div><dt>units</dt><dd>${units}</dd></div>
<div><dt>seed</dt><dd>${seed}</dd></div>
<div><dt>offered</dt><dd>${count(perSecond)} /s in each zone</dd></div>
</dl></header>`;
}

function verdict(report: FailoverReport): string {
  if (isOk(report)) return '<p class="verdict ok">✓ <b>pass</b>: all checks hold</p>';
  const fail = (why: string) => `<p class="verdict wrong">✗ <b>fail</b>: ${why}</p>`;
  const findings = report.rounds
    .flatMap(({ number, wrong }) => wrong.map((what) => `round ${number}: ${what}`))
    .concat(report.wrong)
    .map((what) => `<li>${escaped(what)}</li>`);
  if (findings.length === 0) return fail('too few faults hit a leader to show anything');
  return `${fail('not all checks hold')}<ul>${findings.join('')}</ul>`;
}

function figures(report: FailoverReport, bitten: readonly RoundReport[]): string {
  const { rounds, acknowledged, refused, unknownResolved } = report;
  const gapTile = (name: string, lost: boolean) => {
    const gaps = spread(gapsOf(bitten, lost));
    return [name, gapText(gaps?.p50), `median of the rounds; longest ${gapText(gaps?.max)}`];
  };
  return tiles([
    gapTile('gap, other zones', false),
    gapTile('gap, zone hit', true),
    ['hit a leader', `${bitten.length} of ${rounds.length}`, 'rounds; only their gaps count'],
    ['acknowledged', count(acknowledged), 'transfers'],
    ['refused', count(refused), 'transfers, by the rules of the ledger'],
    ['outcome unknown', count(unknownResolved), 'transfers, settled by asking again'],
  ]);
}

function gapsSection(bitten: readonly RoundReport[]): string {
  if (bitten.length === 0) return '';
  return section(
    'Gaps',
    `<figure><div class="scroll">${gapChart(bitten)}</div>
<figcaption>A gap is the longest time in which a client had no answer from a unit whose leader was
hit. Each mark is a round. The axis is logarithmic.</figcaption></figure>`,
  );
}

function faultsSection(rounds: readonly RoundReport[]): string {
  const cells = (gaps: GapStats | null) => [gaps?.p50, gaps?.p99, gaps?.max].map(gapText);
  const heads = ['other zones', 'zone hit'].flatMap((whose) => [`${whose}, p50`, 'p99', 'max']);
  const rows = summarize(rounds).map(({ kind, rounds: all, bitten, others, own, failed }) => [
    { html: `<b>${kind}</b><br><span class="quiet">${escaped(FAULTS[kind])}</span>` },
    `${bitten} of ${all}`,
    ...cells(others),
    ...cells(own),
    count(failed),
  ]);
  const caption = 'The gaps of the worst client of each round, by whether its own zone was hit.';
  const head = ['fault', 'hit a leader', ...heads, 'transfers given up'];
  return section('Faults', table(caption, head, rows));
}

function roundsSection(rounds: readonly RoundReport[]): string {
  const zones = [...new Set(rounds.flatMap((round) => round.zones.map(({ zone }) => zone)))];
  const rows = rounds.map((round) => [
    round.number,
    round.text,
    round.bitten ? `${round.elections} of ${round.affected}` : 'none hit',
    ...zones.map((name) => {
      const view = round.bitten ? round.zones.find(({ zone }) => zone === name) : undefined;
      return `${view?.lost ? '◆ ' : ''}${gapText(view?.gapMs)}`;
    }),
    passed(round.wrong.length === 0),
  ]);
  const caption = "The gap of each zone's client. ◆ marks a zone that was hit.";
  const head = ['round', 'fault', 'units that elected', ...zones, 'checks'];
  return section('Rounds', table(caption, head, rows, [1]));
}

function gapText(ms: number | null | undefined): string {
  return ms == null ? '–' : msText(ms);
}
