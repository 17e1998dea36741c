import { documentOf } from '../../sim/report/html/document.ts';
import { escaped, section, table } from '../../sim/report/html/html.ts';
import { linear } from '../../sim/report/html/scales.ts';
import { path, rect, svg, text } from '../../sim/report/html/svg.ts';
import { LATENCY_STYLE, latencyChart } from './latency-chart.ts';
import type { Contest, PeersReport } from './report.ts';
import {
  conditionsOf,
  figure,
  legendOf,
  openLoopTable,
  promisesOf,
  spaceTable,
  speedTable,
  type Table,
  threadsTable,
} from './tables.ts';
import type { Workload } from './workload.ts';

const CHART_STYLE = `
.charts { display: grid; grid-template-columns: repeat(auto-fill, minmax(min(26rem, 100%), 1fr)); gap: 0 2rem }
.charts figure { margin-bottom: .2rem } svg .range { stroke: var(--ink); fill: none }
svg .own { fill: var(--line-a) } svg .peer { fill: var(--quiet) } svg .pale { fill-opacity: .35 }
table { font-size: .88rem } td:first-child { white-space: nowrap }`;

const WIDTH = 520;
const LEFT = 160;
const RIGHT = 110;
const ROW_HEIGHT = 24;

/** A bar is solid up to `part`, and pale from there to `whole`. */
interface Bar {
  readonly name: string;
  readonly isOwn: boolean;
  readonly part: number;
  readonly whole: number;
  readonly range?: { readonly min: number; readonly max: number };
}

/** Shows a report as one page that loads nothing. `again` is the command that repeats it. */
export function pageOf(report: PeersReport, again: string): string {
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

function sectionOf({ title, head, rows }: Table, ...charts: readonly string[]): string {
  return section(title, `<div class="charts">${charts.join('')}</div>`, table('', head, rows));
}

function notes(items: readonly string[]): string {
  return `<ol class="notes">${items.map((item) => `<li>${escaped(item)}</li>`).join('')}</ol>`;
}

/** Draws bars on one linear scale from zero, each with its two figures. */
function barChart(caption: string, bars: readonly Bar[]): string {
  if (bars.length === 0) return '';
  const endOf = ({ whole, range }: Bar) => range?.max ?? whole;
  const at = linear(0, Math.max(...bars.map(endOf)) || 1, LEFT, WIDTH - RIGHT);
  // The smallest bar can still be seen.
  const x = (value: number) => (value > 0 ? Math.max(LEFT + 1, at(value)) : LEFT);
  const rows = bars.map((bar, i) => {
    const { name, part, whole, range } = bar;
    const y = (i + 0.5) * ROW_HEIGHT;
    const kind = bar.isOwn ? 'own' : 'peer';
    return [
      text('panel', 0, y + 4, name),
      rect(`${kind} pale`, LEFT, y - 8, x(whole) - LEFT, 16),
      rect(kind, LEFT, y - 8, x(part) - LEFT, 16),
      range ? path('range', `M${x(range.min)} ${y - 4}v8m0-4H${x(range.max)}m0-4v8`) : '',
      text('', x(endOf(bar)) + 6, y + 4, `${figure(part)} / ${figure(whole)}`),
    ].join('');
  });
  const label = { 'aria-label': `${caption}. The table holds the figures.` };
  return `<figure><figcaption>${escaped(caption)}</figcaption>
${svg(WIDTH, bars.length * ROW_HEIGHT, label, rows)}</figure>`;
}
