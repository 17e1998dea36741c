import { count, timeText } from '../../sim/report/html/format.ts';
import type { RoomsReport } from './report.ts';

export const PHASE_COLUMNS = [
  'phase',
  'took',
  'transfers',
  'failed',
  'median',
  '99 %',
  'slowest',
  'longest pause',
];

/**
 * Returns a phase's name for display, with "zones" for "rooms". The JSON report keeps the released
 * names.
 */
export function phaseText({ name }: { readonly name: string }): string {
  return name.replace('rooms', 'zones');
}

export function phaseRows({ phases }: RoomsReport): string[][] {
  return phases.map((phase) => [
    phaseText(phase),
    timeText(phase.toMs - phase.fromMs),
    count(phase.transfers),
    count(phase.failed),
    ...[phase.p50Ms, phase.p99Ms, phase.slowestMs, phase.pauseMs].map(timeText),
  ]);
}

export function totalsText({ acknowledged, failed, pauseMs }: RoomsReport): string {
  return `${count(acknowledged)} transfers booked, ${count(failed)} failed; the longest pause of a unit was ${timeText(pauseMs)}`;
}

export const ALL_HOLDS = 'no request failed, nothing is lost or doubled, and all books agree';
