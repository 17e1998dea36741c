import { documentOf } from '../../sim/report/html/document.ts';
import { count, timeText } from '../../sim/report/html/format.ts';
import { escaped, section, table, tiles } from '../../sim/report/html/html.ts';
import { CHART_STYLE, latencyChart, staysChart } from './charts.ts';
import type { RoomsReport } from './report.ts';
import { ALL_HOLDS, PHASE_COLUMNS, phaseRows, phaseText } from './text.ts';

export function zonesPage(report: RoomsReport, again: string): string {
  const latencyKey = key({ p50Ms: 'median', p99Ms: '99 %', slowestMs: 'slowest' });
  const staysKey = key({ leads: 'leads', votes: 'votes', follows: 'has a non-voting replica' });
  const body = [
    headOf(report),
    figures(report),
    section(
      'Time to an answer',
      '<p>Each point stands for half a second. A time counts from when the transfer was due. Clients run in the first three zones, and one transfer in ten goes between two units.</p>',
      `<figure><figcaption>${latencyKey}</figcaption>${latencyChart(report)}</figure>`,
      table('', PHASE_COLUMNS, phaseRows(report)),
    ),
    section(
      'Where each unit lives',
      '<p>A new replica follows until it has caught up, and then takes over the vote of the old one. Two full replicas hold every unit for auditors, without a vote if necessary.</p>',
      `<figure><figcaption>${staysKey}</figcaption>${staysChart(report)}</figure>`,
    ),
    section('Again', `<pre><code>${escaped(again)}</code></pre>`),
  ];
  return documentOf({
    title: `Evenkeel from three zones to five and back: ${report.ok ? 'pass' : 'fail'}`,
    style: CHART_STYLE,
    body: body.join('\n'),
  });
}

function headOf({ ok, wrong, units, perSecond, servers }: RoomsReport): string {
  const findings = wrong.map((what) => `<li>${escaped(what)}</li>`).join('');
  const verdict = ok
    ? `<p class="verdict ok">✓ <b>pass</b>: ${ALL_HOLDS}</p>`
    : `<p class="verdict wrong">✗ <b>fail</b>: not all checks hold</p><ul>${findings}</ul>`;
  const cities = [...Map.groupBy(servers, ({ city }) => city)].map(
    ([city, there]) =>
      `<div><dt>${escaped(city)}</dt><dd>${escaped(there.map(({ zone }) => zone).join(', '))}</dd></div>`,
  );
  return `<header><p class="brand">Evenkeel · real processes on one machine, emulated links</p>
<h1>From three zones to five and back, while the bank works</h1>
${verdict}
<dl class="facts">${cities.join('')}
<div><dt>offered</dt><dd>${count(perSecond)} /s to ${units} units</dd></div></dl></header>`;
}

function figures({ failed, acknowledged, pauseMs, phases }: RoomsReport): string {
  const slowest = phases.toSorted((a, b) => b.slowestMs - a.slowestMs)[0]!;
  const paused = phases.find((phase) => phase.pauseMs === pauseMs)!;
  return tiles([
    ['failed requests', count(failed), `of ${count(acknowledged + failed)} transfers`],
    [
      'longest pause',
      timeText(pauseMs),
      `without an answer from one unit; phase: ${phaseText(paused)}`,
    ],
    ['slowest answer', timeText(slowest.slowestMs), `phase: ${phaseText(slowest)}`],
    ...phases
      .filter((_, i) => i % 2 === 1)
      .map(({ name, fromMs, toMs }) => [name, timeText(toMs - fromMs), 'until all was in place']),
  ]);
}

function key(names: Readonly<Record<string, string>>): string {
  return Object.entries(names)
    .map(([kind, name]) => `<span class="key ${kind}"></span>${name}`)
    .join('');
}
