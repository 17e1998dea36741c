import { documentOf } from '../../sim/report/html/document.ts';
import { escaped } from '../../sim/report/html/escape.ts';
import { section, table } from '../../sim/report/html/html.ts';
import { barChart, CHART_STYLE } from './bar-chart.ts';
import type { Contest, PeersReport } from './report.ts';
import {
  conditionsOf,
  legendOf,
  openLoopTable,
  promisesOf,
  spaceTable,
  speedTable,
  type Table,
  threadsTable,
} from './tables.ts';
import type { Workload } from './workload.ts';

/** Shows a report as one page that loads nothing. `again` is the command that repeats it. */
export function pageOf(report: PeersReport, again: string): string {
  const body = [
    `<header><p class="brand">Evenkeel · peers, alternating on one machine</p>
<h1>Durable transfers, side by side</h1>
<blockquote>${escaped(conditionsOf(report).join(' '))}</blockquote>${notes(legendOf(report))}</header>`,
    ...report.contests.flatMap((contest) => [
      ...report.plan.workloads.map((workload) => speedSection(contest, workload)),
      ...report.plan.rates.map((rate) => openLoopSection(contest, rate)),
      sectionOf(threadsTable(contest)),
      sectionOf(spaceTable(contest)),
      notes(promisesOf(contest)),
    ]),
    section('Again', `<pre><code>${escaped(again)}</code></pre>`),
  ];
  return documentOf({ title: 'Evenkeel and its peers', style: CHART_STYLE, body: body.join('\n') });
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

function openLoopSection(contest: Contest, perSecond: number): string {
  const bars = contest.systems.flatMap(({ name, openLoops }, i) => {
    const ms = openLoops.find((loop) => loop.perSecond === perSecond)?.latencyMs;
    return ms ? [{ name, isOwn: i === 0, part: ms.p50, whole: ms.p99 }] : [];
  });
  return sectionOf(
    openLoopTable(contest, perSecond),
    barChart('Latency in ms: p50 / p99 (less is better)', bars),
  );
}

function sectionOf({ title, head, rows }: Table, ...charts: readonly string[]): string {
  return section(title, `<div class="charts">${charts.join('')}</div>`, table('', head, rows));
}

function notes(items: readonly string[]): string {
  return `<ol class="notes">${items.map((item) => `<li>${escaped(item)}</li>`).join('')}</ol>`;
}
