import type { FaultSeen } from '../../plan/plan.ts';
import type { RunRecord } from '../../run/record.ts';
import { escaped } from '../html/escape.ts';
import { timeText } from '../html/figure-text.ts';
import { Leaders } from '../leaders.ts';
import { LEFT, place, RIGHT, type TimeAxis, WIDTH } from './axis.ts';
import type { Panel } from './panels.ts';

/** Strips of bars show what was done to the cluster, and who led which unit. */

const LANE = 17;
/** A character in the labels' font is so wide at the most. */
const CHARACTER = 6.1;
/** With more faults their labels are numbers, and the table of faults tells the rest. */
const FAULTS_IN_WORDS_MAX = 8;
const WORDS_MAX = 64;

interface Bar {
  readonly fault: FaultSeen;
  readonly startX: number;
  readonly endX: number;
  readonly label: string;
  readonly labelX: number;
  readonly anchor: 'start' | 'end';
  readonly lane: number;
}

export function faultPanel({ faults, endedMs }: RunRecord, time: TimeAxis): Panel {
  const bars = layOut(faults, endedMs, time);
  const lanes = Math.max(1, ...bars.map(({ lane }) => lane + 1));
  const draw = (top: number) =>
    `<text class="panel" x="0" y="${top + 12}">faults</text>${bars.map((bar) => drawBar(bar, top)).join('')}`;
  return { height: lanes * LANE, draw, legend: () => '' };
}

/** Each bar goes into the first lane in which neither it nor its label meets another. */
function layOut(faults: readonly FaultSeen[], runEndedMs: number, time: TimeAxis): Bar[] {
  const taken: number[] = [];
  const seen = faults.map((fault, i) => ({
    fault,
    number: i + 1,
    endMs: fault.endedMs ?? runEndedMs,
  }));
  const inside = seen.filter(({ fault, endMs }) => fault.atMs <= time.toMs && endMs >= time.fromMs);
  return inside.map(({ fault, number, endMs }) => {
    const startX = time.x(fault.atMs);
    const endX = Math.max(time.x(endMs), startX + 3);
    const words = `${number} ${fault.text}`;
    const label = inside.length > FAULTS_IN_WORDS_MAX ? `${number}` : shortened(words);
    const length = label.length * CHARACTER;
    // A label stands within its bar if it fits, else after it, else before it.
    const fits = endX - startX > length + 10;
    const after = !fits && endX + length + 6 < WIDTH - RIGHT;
    const labelX = fits ? startX + 5 : after ? endX + 4 : startX - 4;
    const anchor = fits || after ? 'start' : 'end';
    const fromX = anchor === 'end' ? labelX - length : startX;
    const lane = firstFree(taken, fromX);
    taken[lane] = (after ? labelX + length : endX) + 6;
    return { fault, startX, endX, label, labelX, anchor, lane };
  });
}

function firstFree(taken: readonly number[], x: number): number {
  const lane = taken.findIndex((end) => end <= x);
  return lane < 0 ? taken.length : lane;
}

function shortened(text: string): string {
  return text.length <= WORDS_MAX ? text : `${text.slice(0, WORDS_MAX - 1)}…`;
}

function drawBar({ fault, startX, endX, label, labelX, anchor, lane }: Bar, top: number): string {
  const y = top + lane * LANE;
  const onColour = fault.bit && anchor === 'start' && labelX < endX;
  const width = place(endX - startX);
  const title = `${fault.text}: from ${timeText(fault.atMs)} ${fault.endedMs === null ? 'to the end' : `to ${timeText(fault.endedMs)}`}`;
  return (
    `<g><title>${escaped(title)}</title><rect class="fault${fault.bit ? '' : ' idle'}" x="${startX}" y="${y}" width="${width}" height="${LANE - 3}"/>` +
    `<text class="${onColour ? 'on-bar' : ''}" x="${place(labelX)}" y="${y + 11}" text-anchor="${anchor}">${escaped(label)}</text></g>`
  );
}

/** Rows get lower the more units there are. */
const ROW_HEIGHTS = [
  { units: 8, height: 17 },
  { units: 20, height: 13 },
  { units: 64, height: 7 },
  { units: 256, height: 3 },
];
/** A shorter bar could not be seen. */
const LEADERLESS_WIDTH_MIN = 1.6;

/**
 * Each unit has a row with the zone of its leader, the server's number where it fits, and a bar
 * through it where nobody leads.
 */
export function leaderPanel(record: RunRecord, zones: readonly string[], time: TimeAxis): Panel {
  const { units } = record.plan;
  const leaders = new Leaders(record);
  const { height } = ROW_HEIGHTS.find((row) => units <= row.units) ?? ROW_HEIGHTS.at(-1)!;
  const labelEvery = Math.ceil(13 / height);
  const row = (unit: number, top: number) => {
    const y = top + (unit - 1) * height;
    const labelled = units <= 20 || unit === 1 || unit % Math.max(8, labelEvery) === 0;
    const label = labelled
      ? `<text x="${LEFT - 6}" y="${place(y + height / 2 + 4)}" text-anchor="end">unit ${unit}</text>`
      : '';
    return label + leaderRow(leaders, unit, zones, time, y, height);
  };
  const draw = (top: number) =>
    `<text class="panel" x="0" y="${top + 12}">leaders</text>` +
    Array.from({ length: units }, (_, i) => row(i + 1, top)).join('');
  return { height: units * height, draw, legend: (top) => zoneLegend(zones, top - 7) };
}

function leaderRow(
  leaders: Leaders,
  unit: number,
  zones: readonly string[],
  time: TimeAxis,
  y: number,
  height: number,
): string {
  const changes = leaders.of(unit);
  const bars = changes.map(({ atMs, server }, i) => {
    const endMs = changes[i + 1]?.atMs ?? Number.POSITIVE_INFINITY;
    if (endMs <= time.fromMs || atMs >= time.toMs) return '';
    const x = time.x(atMs);
    const width = place(time.x(endMs) - x);
    if (server === 0) {
      return `<rect class="leaderless" x="${x}" y="${y}" width="${Math.max(LEADERLESS_WIDTH_MIN, width)}" height="${height - 1}"><title>unit ${unit}: nobody leads from ${timeText(atMs)}</title></rect>`;
    }
    const zone = leaders.zoneOf(server) ?? '';
    const text = `${zone} · ${server}`;
    const fits = height >= 13 && width > text.length * CHARACTER + 8;
    return (
      `<rect class="zone zone-${zones.indexOf(zone)}" x="${x}" y="${y}" width="${width}" height="${height - 1}"><title>unit ${unit}: server ${server} in ${escaped(zone)} from ${timeText(Math.max(0, atMs))}</title></rect>` +
      (fits
        ? `<text class="on-bar" x="${x + 5}" y="${place(y + height / 2 + 3.5)}">${escaped(text)}</text>`
        : '')
    );
  });
  return bars.join('');
}

/** A colour and a hatching each tell zones apart, so that either alone is enough. */
function zoneLegend(zones: readonly string[], y: number): string {
  const entries = zones.map(
    (zone, i) =>
      `<rect class="zone zone-${i}" x="${LEFT + i * 110}" y="${y - 9}" width="22" height="10"/><text class="legend" x="${LEFT + i * 110 + 27}" y="${y}">led from ${escaped(zone)}</text>`,
  );
  const x = LEFT + zones.length * 110;
  return `${entries.join('')}<rect class="leaderless" x="${x}" y="${y - 9}" width="8" height="10"/><text class="legend" x="${x + 13}" y="${y}">nobody leads</text>`;
}
