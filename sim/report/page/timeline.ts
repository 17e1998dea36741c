import { timeText } from '../html/figure-text.ts';
import { type TimeScale, timeScale } from '../html/scales.ts';
import { element, line, svg, text, xAxis } from '../html/svg.ts';
import { MARK_NAMES, type MarkId, type Marks } from '../marks.ts';
import type { Report } from '../report.ts';
import { faultPanel, leaderPanel } from './lanes.ts';
import {
  errorPanel,
  LEFT,
  latencyPanel,
  openPanel,
  type Panel,
  RIGHT,
  throughputPanel,
  WIDTH,
} from './panels.ts';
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
  const time = timeScale(fromMs, toMs, LEFT, WIDTH - RIGHT);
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
    const shapes = panel.draw(top);
    legends.push(panel.legend(top));
    top += panel.height + BETWEEN;
    return shapes;
  });
  const bottom = top - BETWEEN + 4;
  const about = `Faults, the leader of each unit, requests a second, latency percentiles, errors and open requests from ${timeText(fromMs)} to ${timeText(toMs)}. The tables of this page hold the figures.`;
  const attributes = {
    'aria-labelledby': `${id}-title ${id}-about`,
    'data-from': fromMs,
    'data-to': toMs,
    'data-left': LEFT,
    'data-right': WIDTH - RIGHT,
  };
  const parts = [
    element('title', { id: `${id}-title` }, title),
    element('desc', { id: `${id}-about` }, about),
    xAxis(time, time.label, MARKS_HEIGHT, bottom, WIDTH - 2 * RIGHT),
    ...drawn,
    markLines(marks, time, bottom),
    ...legends,
    element('line', { class: 'cursor', y1: MARKS_HEIGHT, y2: bottom, visibility: 'hidden' }),
  ];
  return { svg: svg(WIDTH, bottom + 18, attributes, parts), series };
}

/** Each mark has a line, and labels that would meet are one label. */
function markLines(marks: Marks, time: TimeScale, bottom: number): string {
  const placed = (Object.keys(MARK_NAMES) as MarkId[])
    .flatMap((id) => {
      const { atMs } = marks[id];
      const isInside = atMs !== null && atMs >= time.fromMs && atMs <= time.toMs;
      return isInside ? [{ ids: [id], x: time.at(atMs) }] : [];
    })
    .sort((a, b) => a.x - b.x);
  const lines = placed.map(({ x }) => line('mark', x, MARKS_HEIGHT - 4, x, bottom));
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
  const texts = labels.map((label) =>
    text('mark', centre(label), MARKS_HEIGHT - 9, span(label.ids), 'middle'),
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
  return Math.min((label.fromX + label.toX) / 2, WIDTH - half(label));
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
