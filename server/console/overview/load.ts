import { h } from 'preact';
import { useState } from 'preact/hooks';
import type { ClusterHistory } from '../cluster/history.ts';
import type { ClusterStatus, UnitStatus } from '../cluster/status.ts';
import { LineChart } from '../parts/chart.ts';
import { html, type Markup } from '../parts/html.ts';
import { type Tile, tiles } from '../parts/widgets.ts';
import type { Formatter } from '../text/format.ts';
import { BUCKETS, quantileMs } from '../wire/buckets.ts';
import { RECENT } from '../wire/history.ts';

/** Minimum time span of the load charts. They widen as history accumulates. */
const SPAN_MS_MIN = 60_000;
/** Number of recent 1-second samples that the latency tile covers. */
const LATENCY_STEPS = 5;
/**
 * Age above which an open cross-unit transfer or an unsigned audit record is shown as a warning.
 */
const SLOW_MS = 5_000;

export function loadTiles(picture: ClusterStatus, past: ClusterHistory, format: Formatter): Markup {
  const { units, servers, registry } = picture;
  const hasRates = servers.some(({ rates }) => rates !== null);
  const recent = past.recent.slice(-LATENCY_STEPS);
  const times = Array.from({ length: BUCKETS }, (_, i) =>
    sum(recent, (one) => one.writeTimes[i] ?? 0),
  );
  const [p50, p99] = [quantileMs(times, 0.5), quantileMs(times, 0.99)];
  const most = (of: (unit: UnitStatus) => number) => Math.max(0, ...units.map(of));
  const oldestMs = most((unit) => unit.oldestCrossingMs);
  const unsignedMs = most((unit) => unit.unsignedMs);
  const crossings = sum(units, (unit) => unit.crossings);
  const open = sum(servers, ({ figures }) => figures?.openRequests ?? 0);
  const audit: Tile = {
    name: 'Audit log lags by',
    value: measure(format.count(most((unit) => unit.auditBehind)), 'transfers'),
    about:
      unsignedMs === 0 ? 'every record is signed' : `unsigned for ${format.duration(unsignedMs)}`,
    tone: unsignedMs > SLOW_MS ? 'warn' : undefined,
  };
  return tiles([
    {
      name: 'Transfers a second',
      value: hasRates ? format.count(sum(units, (unit) => unit.transfersPerSecond)) : '–',
      about: `open requests: ${format.count(open)}`,
    },
    {
      name: 'Latency, median',
      value: p50 === null ? '–' : format.duration(p50),
      about: p99 === null ? 'no recent writes' : `99 % within ${format.duration(p99)}`,
    },
    {
      name: 'Between units',
      value: measure(format.count(crossings), 'in flight'),
      about: crossings === 0 ? 'all have arrived' : `the oldest for ${format.duration(oldestMs)}`,
      tone: oldestMs > SLOW_MS ? 'warn' : undefined,
    },
    {
      name: 'Books lag by',
      value: measure(format.count(most((unit) => unit.booksLag)), 'entries'),
      about: `replicas lag by ${format.count(most((unit) => unit.replicaLag))}`,
    },
    registry.hasAuditLog || servers.some(({ figures }) => figures?.hasAuditLog)
      ? audit
      : { name: 'Audit log', value: 'off', about: 'no server keeps one' },
    certificateTile(picture, format),
  ]);
}

function certificateTile({ servers }: ClusterStatus, format: Formatter): Tile {
  const name = 'Certificates expire in';
  const [first] = servers
    .flatMap(({ figures }) => figures?.certificate ?? [])
    .sort((a, b) => a.endsMs - b.endsMs);
  if (first === undefined) return { name, value: '–', about: 'no server has TLS' };
  const leftMs = first.endsMs - Date.now();
  return {
    name,
    value: leftMs < 0 ? 'expired' : format.duration(leftMs),
    about: `on ${format.day(first.endsMs)}`,
    tone: leftMs < 0 ? 'bad' : first.endsSoon ? 'warn' : undefined,
  };
}

/**
 * Charts throughput and write latency over the last hour, or over the last 5 minutes second by
 * second.
 */
export function LoadCharts({ past, format }: { past: ClusterHistory; format: Formatter }): Markup {
  const [wantsRecent, setWantsRecent] = useState(false);
  const isLong = (past.hour.at(-1)?.atMs ?? 0) - (past.hour[0]?.atMs ?? 0) >= RECENT.keptMs;
  const samples = isLong && !wantsRecent ? past.hour : past.recent;
  if (samples.length === 0) return null;
  const times = samples.map(({ atMs }) => atMs);
  const fromMs = times[0]!;
  const toMs = Math.max(times.at(-1)!, fromMs + SPAN_MS_MIN);
  const bands = past.spans
    .filter((span) => span.toMs > fromMs && span.fromMs < toMs)
    .map((span) => ({
      ...span,
      fromMs: Math.max(span.fromMs, fromMs),
      toMs: Math.min(span.toMs, toMs),
    }));
  const shared = { times, fromMs, toMs, bands, timeText: (ms: number) => format.clock(ms) };
  const choice = (name: string, isRecent: boolean) =>
    html`<button type="button" aria-pressed=${wantsRecent === isRecent} onClick=${() => setWantsRecent(isRecent)}>${name}</button>`;
  const latency = (name: string, quantile: number) => ({
    name,
    values: samples.map(({ writeTimes }) => quantileMs(writeTimes, quantile)),
  });
  return html`${isLong && html`<div class="choices">${choice('Last hour', false)}${choice('Last 5 minutes', true)}</div>`}
  <div class="pair">
    ${h(LineChart, {
      ...shared,
      title: 'Transfers a second',
      lines: [{ name: 'transfers', values: samples.map((one) => one.transfersPerSecond) }],
      valueText: (value: number) => format.count(value),
    })}
    ${h(LineChart, {
      ...shared,
      title: 'Latency of writes',
      lines: [latency('median', 0.5), latency('99 %', 0.99)],
      valueText: (ms: number) => format.duration(ms),
    })}
  </div>`;
}

function measure(value: string, unit: string): Markup {
  return html`${value} <small>${unit}</small>`;
}

function sum<Item>(items: readonly Item[], of: (item: Item) => number): number {
  return items.reduce((all, item) => all + of(item), 0);
}
