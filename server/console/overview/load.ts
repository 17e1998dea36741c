import { h } from 'preact';
import type { Picture, UnitPicture } from '../cluster/picture.ts';
import type { Sample } from '../cluster/watch.ts';
import { Chart, type ChartProps } from '../parts/chart.ts';
import { html, type Markup } from '../parts/html.ts';
import { type Tile, tiles } from '../parts/pieces.ts';
import type { Format } from '../text/format.ts';
import { BUCKETS, quantileMs } from '../wire/buckets.ts';

/** The charts begin this wide, and grow with the history. */
const SPAN_MS_MIN = 60_000;
/** The tile of latency tells of the writes in this time. */
const RECENT_MS = 5_000;
/** A crossing or a checkpoint that takes this long waits for something. */
const SLOW_MS = 5_000;

export function loadTiles(picture: Picture, samples: readonly Sample[], format: Format): Markup {
  const { units, servers, registry } = picture;
  const { atMs, transfersPerSecond } = samples.at(-1)!;
  const recent = samples.filter((sample) => sample.atMs > atMs - RECENT_MS);
  const times = Array.from({ length: BUCKETS }, (_, i) =>
    sum(recent, (one) => one.writeTimes[i] ?? 0),
  );
  const [p50, p99] = [quantileMs(times, 0.5), quantileMs(times, 0.99)];
  const most = (of: (unit: UnitPicture) => number) => Math.max(0, ...units.map(of));
  const oldestMs = most((unit) => unit.oldestCrossingMs);
  const unsignedMs = most((unit) => unit.unsignedMs);
  const crossings = sum(units, (unit) => unit.crossings);
  const open = sum(servers, ({ figures }) => figures?.openRequests ?? 0);
  const audit: Tile = {
    name: 'Audit log lags by',
    value: measure(format.count(most((unit) => unit.auditBehind)), 'transfers'),
    about:
      unsignedMs === 0 ? 'all in the log is signed' : `unsigned for ${format.duration(unsignedMs)}`,
    tone: unsignedMs > SLOW_MS ? 'warn' : undefined,
  };
  return tiles([
    {
      name: 'Transfers a second',
      value: transfersPerSecond === null ? '–' : format.count(transfersPerSecond),
      about: `open requests: ${format.count(open)}`,
    },
    {
      name: 'Latency, median',
      value: p50 === null ? '–' : format.duration(p50),
      about: p99 === null ? 'no writes lately' : `99 % within ${format.duration(p99)}`,
    },
    {
      name: 'Between units',
      value: measure(format.count(crossings), 'on their way'),
      about: crossings === 0 ? 'all have arrived' : `the oldest for ${format.duration(oldestMs)}`,
      tone: oldestMs > SLOW_MS ? 'warn' : undefined,
    },
    {
      name: 'Books lag by',
      value: measure(format.count(most((unit) => unit.booksLag)), 'entries'),
      about: `copies lag by ${format.count(most((unit) => unit.replicaLag))}`,
    },
    registry.hasAuditLog || servers.some(({ figures }) => figures?.hasAuditLog)
      ? audit
      : { name: 'Audit log', value: 'off', about: 'no server keeps one' },
    certificateTile(picture, format),
  ]);
}

function certificateTile({ servers }: Picture, format: Format): Tile {
  const name = 'Certificates last';
  const [first] = servers
    .flatMap(({ figures }) => figures?.certificate ?? [])
    .sort((a, b) => a.endsMs - b.endsMs);
  if (first === undefined) return { name, value: '–', about: 'no server has TLS' };
  const leftMs = first.endsMs - Date.now();
  return {
    name,
    value: leftMs < 0 ? 'ended' : format.duration(leftMs),
    about: `until ${format.day(first.endsMs)}`,
    tone: leftMs < 0 ? 'bad' : first.endsSoon ? 'warn' : undefined,
  };
}

export function loadCharts(samples: readonly Sample[], format: Format): Markup {
  const times = samples.map(({ atMs }) => atMs);
  const fromMs = times[0]!;
  const shared = {
    times,
    fromMs,
    toMs: Math.max(times.at(-1)!, fromMs + SPAN_MS_MIN),
    bands: lossesOf(samples),
    timeText: (ms: number) => format.clock(ms),
  };
  const latency = (name: string, share: number) => ({
    name,
    values: samples.map(({ writeTimes }) => quantileMs(writeTimes, share)),
  });
  return html`<div class="pair">
    ${h(Chart, {
      ...shared,
      title: 'Transfers a second',
      lines: [{ name: 'transfers', values: samples.map((one) => one.transfersPerSecond) }],
      valueText: (value: number) => format.count(value),
    })}
    ${h(Chart, {
      ...shared,
      title: 'Latency of writes',
      lines: [latency('median', 0.5), latency('99 %', 0.99)],
      valueText: (ms: number) => format.duration(ms),
    })}
  </div>`;
}

function lossesOf(samples: readonly Sample[]): NonNullable<ChartProps['bands']> {
  const bands: { fromMs: number; toMs: number; name: string }[] = [];
  for (const [i, { atMs, lostZones }] of samples.entries()) {
    if (lostZones.length === 0) continue;
    const name = `${lostZones.join(', ')} lost`;
    const fromMs = samples[i - 1]?.atMs ?? atMs;
    const last = bands.at(-1);
    if (last?.name === name && last.toMs === fromMs) last.toMs = atMs;
    else bands.push({ fromMs, toMs: atMs, name });
  }
  return bands;
}

function measure(value: string, unit: string): Markup {
  return html`${value} <small>${unit}</small>`;
}

function sum<Item>(items: readonly Item[], of: (item: Item) => number): number {
  return items.reduce((all, item) => all + of(item), 0);
}
