import { documentOf } from '../../sim/report/html/document.ts';
import { escaped, section, table } from '../../sim/report/html/html.ts';
import { barChart, CHART_STYLE } from './bar-chart.ts';
import { LATENCY_STYLE, latencyChart } from './latency-chart.ts';
import type { Contest, PeersReport } from './report.ts';
import {
  conditionsOf,
  legendOf,
  openLoopTable,
  promisesOf,
  type ResultTable,
  spaceTable,
  speedTable,
  threadsTable,
} from './tables.ts';
import type { Workload } from './workload.ts';

/**
 * Renders a `bench peers` report as a self-contained HTML page. `again` is the command that repeats
 * the run.
 */
export function peersPage(report: PeersReport, again: string): string {
  const body = [
    `<header><p class="brand">Evenkeel · peers, alternating on one machine</p>
<h1>Durable transfers, side by side</h1>
<blockquote>${escaped(conditionsOf(report).join(' '))}</blockquote>${notes(legendOf(report))}</header>`,
    ...report.contests.flatMap((contest) => [
      ...report.plan.workloads.map((workload) => speedSection(contest, workload)),
      ...openLoopSections(contest, report.plan.rates),
      sectionOf(threadsTable(contest)),
      sectionOf(spaceTable(contest)),
      notes(promisesOf(contest)),
    ]),
    section('Again', `<pre><code>${escaped(again)}</code></pre>`),
  ];
  return documentOf({
    title: 'Evenkeel and its peers',
    style: CHART_STYLE + LATENCY_STYLE,
    body: body.join('\n'),
  });
}

function speedSection(contest: Contest, workload: Workload): string {
  const results = contest.results.filter((result) => result.workload === workload);
  const rates = results.map(({ system, answered, settled }, i) => ({
    name: system,
    isOwn: i === 0,
    part: settled.perSecond.median,
    whole: answered.perSecond.median,
    range: answered.perSecond,
  }));
  const costs = results.map(({ system, perTransfer }, i) => ({
    name: system,
    isOwn: i === 0,
    part: perTransfer.serverCpuUs,
    whole: perTransfer.serverCpuUs + perTransfer.clientCpuUs,
  }));
  return sectionOf(
    speedTable(contest, workload),
    barChart('Transfers a second: settled / answered, with the range of the rounds', rates),
    barChart('CPU a transfer in us: servers / with the client (less is better)', costs),
  );
}

function openLoopSections(contest: Contest, rates: readonly number[]): string[] {
  if (rates.length === 0) return [];
  return [
    section('Latency against rate', latencyChart(contest.systems)),
    ...rates.map((rate) => sectionOf(openLoopTable(contest, rate))),
  ];
}

function sectionOf({ title, head, rows }: ResultTable, ...charts: readonly string[]): string {
  return section(title, `<div class="charts">${charts.join('')}</div>`, table('', head, rows));
}

function notes(items: readonly string[]): string {
  return `<ol class="notes">${items.map((item) => `<li>${escaped(item)}</li>`).join('')}</ol>`;
}
