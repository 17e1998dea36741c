import { h } from 'preact';
import { useState } from 'preact/hooks';
import { LineChart } from '../parts/chart.ts';
import { html, type Markup } from '../parts/html.ts';
import { showLoaded, useLoaded } from '../parts/loaded.ts';
import { type Column, table } from '../parts/table.ts';
import { badge, heading, tiles } from '../parts/widgets.ts';
import type { Formatter } from '../text/format.ts';
import {
  type DrillCheck,
  type DrillReport,
  type DrillTimeline,
  drillReportsOf,
  FILE_BYTES_MAX,
} from './report.ts';

const CHECK_COLUMNS: Column<DrillCheck>[] = [
  { name: 'Check', cell: ({ check }) => check },
  { name: 'Bound', cell: ({ bound }) => bound },
  { name: 'Measured', cell: ({ measured }) => measured },
  { name: 'Verdict', cell: ({ pass }) => (pass ? badge('good', 'pass') : badge('bad', 'fail')) },
];

export function DrillView({ format }: { format: Formatter }): Markup {
  const [file, setFile] = useState<File | undefined>(undefined);
  const loaded = useLoaded(async () => {
    if (file === undefined) return [];
    if (file.size <= FILE_BYTES_MAX) return drillReportsOf(await file.text());
    throw new RangeError(
      `This is not a drill's report: it is larger than ${format.bytes(FILE_BYTES_MAX)}.`,
    );
  }, [file]);
  const onChange = ({ currentTarget }: Event) =>
    setFile((currentTarget as HTMLInputElement).files?.[0]);
  return [
    heading('A drill’s report'),
    html`<div class="card">
      <div class="fields">
        <label class="wide">File of the report <input type="file" accept=".html,.json,.jsonl" onChange=${onChange} /></label>
      </div>
      <p class="quiet">
        <code>evenkeel drill run zone-loss --report zone-loss.html</code>
        ${' writes one, and the lines of '}<code>--json</code> do too. The file stays in your browser.
      </p>
    </div>`,
    showLoaded(loaded, (reports) => reports.map((report) => runOf(report, format))),
  ];
}

function runOf(report: DrillReport, format: Formatter): Markup {
  const { drill, passed, mode, topology, seed, hypothesis, timeline, checks, lost } = report;
  const success = report.isSafetyOnly
    ? badge('warn', 'safe, availability not judged')
    : badge('good', 'passed');
  const or = (value: number | null, text: (value: number) => string) =>
    value === null ? '–' : text(value);
  const count = (value: number | null) => or(value, (one) => format.count(one));
  const time = (ms: number | null) => or(ms, (one) => format.duration(one));
  return html`<article class="stack">
    <div class="heading">
      <h2>${drill}</h2>${passed ? success : badge('bad', 'failed')}
      <span class="quiet">${`${mode}, topology ${topology}, seed ${seed}`}</span>
    </div>
    ${hypothesis !== null && html`<p>${hypothesis}</p>`}
    ${tiles([
      {
        name: 'Transfers lost',
        value: count(lost),
        about: `of ${count(report.acknowledged)} acknowledged`,
        tone: lost ? 'bad' : undefined,
      },
      {
        name: 'Recovery took',
        value: time(report.recoveryMs),
        about: `longest gap: ${time(report.longestGapMs)}`,
      },
      { name: 'Availability', value: or(report.availability, (share) => format.percent(share, 3)) },
      { name: 'Transfers a second', value: count(report.transfersPerSecond) },
      {
        name: 'Latency, median',
        value: time(report.p50Ms),
        about: `99 % within ${time(report.p99Ms)}`,
      },
    ])}
    ${timeline !== null && charts(timeline, format)}
    <div class="card wraps">${table({ name: `Checks of ${drill}`, columns: CHECK_COLUMNS, rows: checks })}</div>
  </article>`;
}

function charts({ stepMs, series }: DrillTimeline, format: Formatter): Markup {
  const line = (name: string, key: string) => ({ name, values: series.get(key) ?? [] });
  const times = ([...series.values()][0] ?? []).map((_, i) => i * stepMs);
  const shared = {
    times,
    fromMs: 0,
    toMs: Math.max(times.length, 1) * stepMs,
    timeText: (ms: number) => format.duration(ms),
  };
  return html`<div class="pair">
    ${h(LineChart, {
      ...shared,
      title: 'Requests a second',
      lines: [line('answered', 'answered/s'), line('errors', 'errors/s')],
      valueText: (value: number) => format.count(value),
    })}
    ${h(LineChart, {
      ...shared,
      title: 'Latency',
      lines: [line('median', 'p50 ms'), line('99 %', 'p99 ms')],
      valueText: (ms: number) => format.duration(ms),
    })}
  </div>`;
}
