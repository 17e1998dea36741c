// The timeline's two panels of bars (Gantt charts): the faults, and the leader of each unit.

import type { FaultRecord } from '../../plan/plan.ts';
import type { RunRecord } from '../../run/record.ts';
import { timeText } from '../html/format.ts';
import type { TimeScale } from '../html/scales.ts';
import { rect, text, titled } from '../html/svg.ts';
import { LeaderHistory } from '../leaders.ts';
import { CHAR_WIDTH, type ChartFrame, type LegendEntry, type Panel } from './frame.ts';

/** Height of one row of fault bars, in SVG units. */

const ROW_HEIGHT = 17;
const ZONE_COLOURS = 6;
/**
 * Maximum number of faults whose bars are labelled with text. With more, they show only their
 * number in the table of faults.
 */
const FAULTS_IN_WORDS_MAX = 8;
const WORDS_MAX = 64;

interface Bar {
  readonly fault: FaultRecord;
  readonly startX: number;
  readonly endX: number;
  readonly label: string;
  readonly labelX: number;
  readonly anchor: 'start' | 'end';
  readonly row: number;
}

export function faultPanel(
  { faults, endedMs }: RunRecord,
  time: TimeScale,
  frame: ChartFrame,
): Panel {
  const bars = layOut(faults, endedMs, time, frame);
  const rows = Math.max(1, ...bars.map(({ row }) => row + 1));
  const draw = (top: number) => bars.map((bar) => drawBar(bar, top)).join('');
  return { title: 'faults', unit: '', legend: [], height: rows * ROW_HEIGHT, draw };
}

/**
 * Positions the bars of the visible faults. Each goes into the first row in which neither it nor
 * its label overlaps another.
 */
function layOut(
  faults: readonly FaultRecord[],
  runEndedMs: number,
  time: TimeScale,
  frame: ChartFrame,
): Bar[] {
  const taken: number[] = [];
  const seen = faults.map((fault, i) => ({
    fault,
    number: i + 1,
    endMs: fault.endedMs ?? runEndedMs,
  }));
  const inside = seen.filter(({ fault, endMs }) => fault.atMs <= time.toMs && endMs >= time.fromMs);
  return inside.map(({ fault, number, endMs }) => {
    const startX = time.at(fault.atMs);
    const endX = Math.max(time.at(endMs), startX + 3);
    const words = `${number} ${fault.text}`;
    const widest = Math.max(endX - startX - 11, frame.right - endX - 7, startX - frame.left - 4);
    const lengthMax = Math.min(WORDS_MAX, Math.floor(widest / CHAR_WIDTH));
    const label = inside.length > FAULTS_IN_WORDS_MAX ? `${number}` : shortened(words, lengthMax);
    const length = label.length * CHAR_WIDTH;
    // Put the label inside its bar if it fits, else after it, else before it.
    const fits = endX - startX > length + 10;
    const after = !fits && endX + length + 6 < frame.right;
    const labelX = fits ? startX + 5 : after ? endX + 4 : startX - 4;
    const anchor = fits || after ? 'start' : 'end';
    const fromX = anchor === 'end' ? labelX - length : startX;
    const row = firstFree(taken, fromX);
    taken[row] = (after ? labelX + length : endX) + 6;
    return { fault, startX, endX, label, labelX, anchor, row };
  });
}

function firstFree(taken: readonly number[], x: number): number {
  const row = taken.findIndex((end) => end <= x);
  return row < 0 ? taken.length : row;
}

function shortened(words: string, lengthMax: number): string {
  return words.length <= lengthMax ? words : `${words.slice(0, lengthMax - 1)}…`;
}

function drawBar({ fault, startX, endX, label, labelX, anchor, row }: Bar, top: number): string {
  const y = top + row * ROW_HEIGHT;
  const onColour = fault.bit && anchor === 'start' && labelX < endX;
  const title = `${fault.text}: from ${timeText(fault.atMs)} ${fault.endedMs === null ? 'to the end' : `to ${timeText(fault.endedMs)}`}`;
  const bar = rect(fault.bit ? 'fault' : 'fault idle', startX, y, endX - startX, ROW_HEIGHT - 3);
  return titled(title, bar + text(onColour ? 'on-bar' : '', labelX, y + 11, label, anchor));
}

/** Height of a unit's row in the chart of leaders, by the maximum number of units. */
const ROW_HEIGHTS = [
  { units: 8, height: 17 },
  { units: 20, height: 13 },
  { units: 64, height: 7 },
  { units: 256, height: 3 },
];
/** Minimum width of a "no leader" bar, so that it stays visible. */
const LEADERLESS_WIDTH_MIN = 1.6;

/**
 * Returns the chart of leaders: one row per unit, coloured by the leader's zone and labelled with
 * its server where that fits. Periods without a leader have their own colour.
 */
export function leaderPanel(
  record: RunRecord,
  zones: readonly string[],
  time: TimeScale,
  frame: ChartFrame,
): Panel {
  const { units } = record.plan;
  const leaders = new LeaderHistory(record);
  const { height } = ROW_HEIGHTS.find((row) => units <= row.units) ?? ROW_HEIGHTS.at(-1)!;
  const labelEvery = Math.ceil(13 / height);
  const row = (unit: number, top: number) => {
    const y = top + (unit - 1) * height;
    const labelled = units <= 20 || unit === 1 || unit % Math.max(8, labelEvery) === 0;
    const label = labelled
      ? text('', frame.left - 6, y + height / 2 + 4, `unit ${unit}`, 'end')
      : '';
    return label + leaderRow(leaders, unit, zones, time, y, height);
  };
  const draw = (top: number) => Array.from({ length: units }, (_, i) => row(i + 1, top)).join('');
  const legend: LegendEntry[] = [
    ...zones.map((zone, i): LegendEntry => ['box', `zone zone-${i % ZONE_COLOURS}`, zone]),
    ['box', 'leaderless', 'no leader'],
  ];
  return { title: 'leaders', unit: '', legend, height: units * height, draw };
}

function leaderRow(
  leaders: LeaderHistory,
  unit: number,
  zones: readonly string[],
  time: TimeScale,
  y: number,
  height: number,
): string {
  const changes = leaders.of(unit);
  const bars = changes.map(({ atMs, server }, i) => {
    const endMs = changes[i + 1]?.atMs ?? Number.POSITIVE_INFINITY;
    if (endMs <= time.fromMs || atMs >= time.toMs) return '';
    const x = time.at(atMs);
    const width = time.at(endMs) - x;
    if (server === 0) {
      const gap = rect('leaderless', x, y, Math.max(LEADERLESS_WIDTH_MIN, width), height - 1);
      return titled(`unit ${unit}: no leader from ${timeText(atMs)}`, gap);
    }
    const zone = leaders.zoneOf(server) ?? '';
    const label = `${zone} · server ${server}`;
    const fits = height >= 13 && width > label.length * CHAR_WIDTH + 8;
    const title = `unit ${unit}: server ${server} in ${zone} from ${timeText(Math.max(0, atMs))}`;
    const bar = rect(`zone zone-${zones.indexOf(zone) % ZONE_COLOURS}`, x, y, width, height - 1);
    return titled(title, bar + (fits ? text('on-bar', x + 5, y + height / 2 + 3.5, label) : ''));
  });
  return bars.join('');
}
