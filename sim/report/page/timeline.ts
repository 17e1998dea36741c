import { timeText } from '../html/figure-text.ts';
import { MARK_NAMES, type MarkId, type Marks } from '../marks.ts';
import type { Report } from '../report.ts';
import { LEFT, place, RIGHT, TimeAxis, WIDTH } from './axis.ts';
import { faultPanel, leaderPanel } from './lanes.ts';
import { errorPanel, latencyPanel, openPanel, type Panel, throughputPanel } from './panels.ts';
import { type Series, seriesOf } from './series.ts';

/** All panels share one time axis, with the marks through all. */
export interface Timeline {
  readonly svg: string;
  readonly series: Series;
}

/** A legend has room between two panels. */
const BETWEEN = 26;
const MARKS_HEIGHT = 22;

/** `id` tells the timelines of a page apart. */
export function timelineOf(
  { record }: Report,
  marks: Marks,
  fromMs: number,
  toMs: number,
  id: string,
  title: string,
): Timeline {
  const time = new TimeAxis(fromMs, toMs);
  const series = seriesOf(record.requests, fromMs, toMs);
  const zones = [...new Set(record.servers.map(({ zone }) => zone))];
  const panels: readonly Panel[] = [
    faultPanel(record, time),
    leaderPanel(record, zones, time),
    throughputPanel(series, time),
    latencyPanel(series, time),
    errorPanel(series, time),
    openPanel(series, time),
  ];
  let top = MARKS_HEIGHT + 6;
  const legends: string[] = [];
  const drawn = panels.map((panel) => {
    const text = panel.draw(top);
    legends.push(panel.legend(top));
    top += panel.height + BETWEEN;
    return text;
  });
  const bottom = top - BETWEEN + 4;
  const height = bottom + 18;
  const svg = `<svg viewBox="0 0 ${WIDTH} ${height}" role="img" aria-labelledby="${id}-title ${id}-about" data-from="${fromMs}" data-to="${toMs}" data-left="${LEFT}" data-right="${WIDTH - RIGHT}">
<title id="${id}-title">${title}</title><desc id="${id}-about">Faults, the leader of each unit, requests a second, latency percentiles, errors and open requests from ${timeText(fromMs)} to ${timeText(toMs)}. The tables of this page hold the figures.</desc>
${timeAxis(time, bottom)}${drawn.join('\n')}
${markLines(marks, time, bottom)}${legends.join('')}<line class="cursor" y1="${MARKS_HEIGHT}" y2="${bottom}" visibility="hidden"/></svg>`;
  return { svg, series };
}

function timeAxis(time: TimeAxis, bottom: number): string {
  const ticks = time.ticks().map(({ ms, text }) => {
    const x = time.x(ms);
    const anchor = x > WIDTH - 2 * RIGHT ? 'end' : 'middle';
    return `<line class="grid" x1="${x}" x2="${x}" y1="${MARKS_HEIGHT}" y2="${bottom}"/><text x="${x}" y="${bottom + 14}" text-anchor="${anchor}">${text}</text>`;
  });
  return ticks.join('');
}

/** Each mark has a line, and labels that would meet are one label. */
function markLines(marks: Marks, time: TimeAxis, bottom: number): string {
  const placed = (Object.keys(MARK_NAMES) as MarkId[])
    .flatMap((id) => {
      const { atMs } = marks[id];
      return atMs === null || !time.has(atMs) ? [] : [{ ids: [id], x: time.x(atMs) }];
    })
    .sort((a, b) => a.x - b.x);
  const lines = placed.map(
    ({ x }) => `<line class="mark" x1="${x}" x2="${x}" y1="${MARKS_HEIGHT - 4}" y2="${bottom}"/>`,
  );
  const labels: Label[] = [];
  for (const { ids, x } of placed) {
    let next: Label = { ids, fromX: x, toX: x };
    // A label that has grown may meet the one before it.
    for (let last = labels.at(-1); last !== undefined && meet(last, next); last = labels.at(-1)) {
      labels.pop();
      next = { ids: [...last.ids, ...next.ids], fromX: last.fromX, toX: next.toX };
    }
    labels.push(next);
  }
  const texts = labels.map(
    (label) =>
      `<text class="mark" x="${centre(label)}" y="${MARKS_HEIGHT - 9}" text-anchor="middle">${span(label.ids)}</text>`,
  );
  return lines.join('') + texts.join('');
}

interface Label {
  readonly ids: readonly MarkId[];
  readonly fromX: number;
  readonly toX: number;
}

const LABELS_APART = 5;

function meet(a: Label, b: Label): boolean {
  return centre(a) + half(a) + LABELS_APART > centre(b) - half(b);
}

function half({ ids }: Label): number {
  return span(ids).length * 3.7;
}

function centre(label: Label): number {
  return place(Math.min((label.fromX + label.toX) / 2, WIDTH - half(label)));
}

/** T2 T3 T4 is told as T2-T4. */
function span(ids: readonly MarkId[]): string {
  const numbers = ids.map((id) => Number(id.slice(1))).sort((a, b) => a - b);
  const runs: [number, number][] = [];
  for (const number of numbers) {
    const last = runs.at(-1);
    if (last !== undefined && number === last[1] + 1) last[1] = number;
    else runs.push([number, number]);
  }
  return runs.map(([from, to]) => (from === to ? `T${from}` : `T${from}–T${to}`)).join(' ');
}
