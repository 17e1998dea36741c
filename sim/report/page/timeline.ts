import type { RunRecord } from '../../run/record.ts';
import { timeText } from '../html/format.ts';
import { type TimeScale, timeScale } from '../html/scales.ts';
import { element, line, svg, text, xAxis } from '../html/svg.ts';
import { MILESTONES, type MilestoneId, type Milestones } from '../milestones.ts';
import type { RunReport } from '../report.ts';
import { faultPanel, leaderPanel } from './bars.ts';
import { type ChartFrame, FRAMES, type Panel, panelHead } from './frame.ts';
import { errorPanel, latencyPanel, openPanel, throughputPanel } from './panels.ts';
import { seriesOf, type TimeSeries } from './series.ts';

/**
 * A rendered chart of a run: panels on one time axis, crossed by the lines of the recovery
 * milestones.
 */
export interface Timeline {
  /** Markup of two SVG drawings, one for wide screens and one for narrow ones. */
  readonly svg: string;
  readonly series: TimeSeries;
}

/** A time range of a run to draw as a timeline. `id` must be unique within the page. */
export interface ChartRange {
  readonly id: string;
  readonly title: string;
  readonly fromMs: number;
  readonly toMs: number;
  readonly marks: Milestones;
}

const PANELS_APART = 9;
const MARKS_HEIGHT = 22;

export function runTimeline({ record }: RunReport, range: ChartRange): Timeline {
  const series = seriesOf(record.requests, range.fromMs, range.toMs);
  return { svg: FRAMES.map((frame) => drawing(record, range, series, frame)).join(''), series };
}

function drawing(
  record: RunRecord,
  range: ChartRange,
  series: TimeSeries,
  frame: ChartFrame,
): string {
  const { title, fromMs, toMs, marks } = range;
  const id = `${range.id}-${frame.name}`;
  const time = timeScale(fromMs, toMs, frame.left, frame.right, frame.timeTicksMax);
  const zones = [...new Set(record.servers.map(({ zone }) => zone))];
  const panels: readonly Panel[] = [
    faultPanel(record, time, frame),
    leaderPanel(record, zones, time, frame),
    throughputPanel(series, time, frame),
    latencyPanel(series, time, frame),
    errorPanel(series, time, frame),
    openPanel(series, time, frame),
  ];
  let bottom = MARKS_HEIGHT;
  const heads: string[] = [];
  const plots = panels.map((panel) => {
    const { markup, plotTop } = panelHead(panel, frame, bottom);
    heads.push(markup);
    bottom = plotTop + panel.height + PANELS_APART;
    return panel.draw(plotTop);
  });
  const about = `Faults, the leader of each unit, requests per second, latency percentiles, errors and requests in flight from ${timeText(fromMs)} to ${timeText(toMs)}. The tables on this page give the figures.`;
  const attributes = {
    class: frame.name,
    'aria-labelledby': `${id}-title ${id}-about`,
    'data-from': fromMs,
    'data-to': toMs,
    'data-left': frame.left,
    'data-right': frame.right,
  };
  const parts = [
    element('title', { id: `${id}-title` }, title),
    element('desc', { id: `${id}-about` }, about),
    xAxis(time, time.label, MARKS_HEIGHT, bottom, frame.width - 28),
    ...plots,
    markLines(marks, time, bottom, frame.width),
    ...heads,
    element('line', { class: 'cursor', y1: MARKS_HEIGHT, y2: bottom, visibility: 'hidden' }),
  ];
  return svg(frame.width, bottom + 18, attributes, parts);
}

/** Returns the recovery milestones that were reached within a time range, with their times. */
export function marksWithin(
  marks: Milestones,
  { fromMs, toMs }: Pick<ChartRange, 'fromMs' | 'toMs'>,
): { readonly id: MilestoneId; readonly atMs: number }[] {
  return (Object.keys(MILESTONES) as MilestoneId[]).flatMap((id) => {
    const { atMs } = marks[id];
    return atMs !== null && atMs >= fromMs && atMs <= toMs ? [{ id, atMs }] : [];
  });
}

/** Renders a vertical line for each recovery milestone. Labels that would overlap are merged. */
function markLines(marks: Milestones, time: TimeScale, bottom: number, width: number): string {
  const placed = marksWithin(marks, time)
    .map(({ id, atMs }) => ({ ids: [id], x: time.at(atMs) }))
    .sort((a, b) => a.x - b.x);
  const lines = placed.map(({ x }) => line('mark', x, MARKS_HEIGHT - 4, x, bottom));
  const labels: Label[] = [];
  for (const { ids, x } of placed) {
    let next: Label = { ids, fromX: x, toX: x };
    // A merged label is wider, and may now overlap the previous one.
    for (
      let last = labels.at(-1);
      last !== undefined && overlap(last, next, width);
      last = labels.at(-1)
    ) {
      labels.pop();
      next = { ids: [...last.ids, ...next.ids], fromX: last.fromX, toX: next.toX };
    }
    labels.push(next);
  }
  const texts = labels.map((label) =>
    text('mark', centre(label, width), MARKS_HEIGHT - 9, span(label.ids), 'middle'),
  );
  return lines.join('') + texts.join('');
}

interface Label {
  readonly ids: readonly MilestoneId[];
  readonly fromX: number;
  readonly toX: number;
}

const LABELS_APART = 5;

function overlap(a: Label, b: Label, width: number): boolean {
  return centre(a, width) + half(a) + LABELS_APART > centre(b, width) - half(b);
}

function half({ ids }: Label): number {
  return span(ids).length * 3.7;
}

function centre(label: Label, width: number): number {
  return Math.min((label.fromX + label.toX) / 2, width - half(label));
}

/** Formats milestone ids with ranges: T2, T3 and T4 become `T2–T4`. */
function span(ids: readonly MilestoneId[]): string {
  const numbers = ids.map((id) => Number(id.slice(1))).sort((a, b) => a - b);
  const runs: [number, number][] = [];
  for (const number of numbers) {
    const last = runs.at(-1);
    if (last !== undefined && number === last[1] + 1) last[1] = number;
    else runs.push([number, number]);
  }
  return runs.map(([from, to]) => (from === to ? `T${from}` : `T${from}–T${to}`)).join(' ');
}
