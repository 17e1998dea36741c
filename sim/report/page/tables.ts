import type { FaultSeen } from '../../plan/plan.ts';
import { escaped } from '../html/escape.ts';
import { count, timeText } from '../html/figure-text.ts';
import { type Cell, passed, section, table } from '../html/html.ts';
import { MARK_NAMES, type Mark, type MarkId, type RunMarks } from '../marks.ts';
import type { Report } from '../report.ts';

const IDS = Object.keys(MARK_NAMES) as MarkId[];

export function verdictSection({ checks }: Report): string {
  const rows = checks.map(({ check, bound, measured, pass }) => [
    check,
    bound,
    measured,
    passed(pass),
  ]);
  return section(
    'Verdict',
    '<p>Bounds were set before the run. Each must hold, or the run has failed; so has one whose faults had no effect or whose checks were not made, for it has shown nothing.</p>',
    table('', ['check', 'bound', 'measured', ''], rows, [1, 2, 3]),
  );
}

export function marksSection({ marks }: Report): string {
  const { run, incidents } = marks;
  const rows = IDS.map((id): Cell[] => {
    const mark = run[id];
    const { atMs } = mark;
    const sinceMs = atMs === null || run.T0.atMs === null ? null : atMs - run.T0.atMs;
    if (mark.atMs === null) return [id, MARK_NAMES[id], { html: whyNot(mark) }, ''];
    return [
      id,
      MARK_NAMES[id],
      timeText(mark.atMs),
      sinceMs === null ? '' : `+${timeText(sinceMs)}`,
    ];
  });
  return section(
    'What happened when',
    `<p>Times count from the start of the load.${incidents.length > 1 ? ' T0 to T2 are the first of the run, T3 to T8 the last.' : ''}</p>`,
    table('', ['', 'station', 'at', 'after T0'], rows, [1]),
    incidents.length > 1 ? incidentTable(marks) : '',
  );
}

function whyNot(mark: Mark & { atMs: null }): string {
  const style = mark.missing ? 'wrong' : 'quiet';
  return `<span class="${style}">did not happen: ${escaped(mark.why)}</span>`;
}

/** Each incident has a row, and what did not happen refers to a note. */
function incidentTable({ incidents }: RunMarks): string {
  const notes: string[] = [];
  const note = (mark: Mark & { atMs: null }) => {
    if (!notes.includes(mark.why)) notes.push(mark.why);
    const number = notes.indexOf(mark.why) + 1;
    const style = mark.missing ? ' class="wrong"' : '';
    return `<span${style}>${mark.missing ? '✗' : '–'}<sup>${number}</sup></span>`;
  };
  const rows = incidents.map(({ incident, marks }): Cell[] => [
    {
      html: `<span class="nowrap" title="${escaped(incident.faults.map(({ text }) => text).join('; '))}">${timeText(incident.atMs)}</span>`,
    },
    ...IDS.slice(1).map((id) => {
      const mark = marks[id];
      if (mark.atMs === null) return { html: note(mark) };
      return `+${timeText(mark.atMs - incident.atMs)}`;
    }),
  ]);
  const list = notes.map((why) => `<li>${escaped(why)}</li>`).join('');
  return `${table(
    'Each incident by itself: faults that began together. Times after its T0.',
    ['T0 at', ...IDS.slice(1)],
    rows,
  )}<ol class="notes">${list}</ol>`;
}

export function faultsSection({ record }: Report): string {
  const { faults } = record;
  if (faults.length === 0) return section('Faults', '<p>None: a calm run.</p>');
  const rows = faults.map((fault, i): Cell[] => [
    i + 1,
    fault.text,
    timeText(fault.atMs),
    fault.endedMs === null ? 'with the run' : timeText(fault.endedMs),
    unitsText(fault),
    fault.bit ? 'yes' : { html: '<span class="wrong">✗ no</span>' },
  ]);
  return section(
    'Faults',
    table(
      '',
      ['', 'what was done', 'began', 'ended', 'units led there', 'took effect'],
      rows,
      [1, 4],
    ),
  );
}

/** Neighbouring units are told as a range, such as 1-4, 7. */
function unitsText({ unitsHit }: FaultSeen): string {
  const runs: [number, number][] = [];
  for (const unit of [...unitsHit].sort((a, b) => a - b)) {
    const last = runs.at(-1);
    if (last !== undefined && unit === last[1] + 1) last[1] = unit;
    else runs.push([unit, unit]);
  }
  const text = runs.map(([from, to]) => (from === to ? `${from}` : `${from}–${to}`)).join(', ');
  return text === '' ? 'none' : text;
}

const UNITS_SHOWN_MAX = 16;

export function unitsSection({ metrics }: Report): string {
  const worst = [...metrics.units].sort(
    (a, b) => b.longestGapMs - a.longestGapMs || a.unit - b.unit,
  );
  const shown = worst.slice(0, UNITS_SHOWN_MAX);
  const others = worst[UNITS_SHOWN_MAX];
  const rows = shown.map(({ unit, hit, longestGapMs, rtoMs }): Cell[] => [
    `unit ${unit}`,
    hit ? 'yes' : 'no',
    timeText(longestGapMs),
    rtoMs === null
      ? { html: '<span class="wrong">did not come back</span>' }
      : rtoMs === 0
        ? 'not interrupted'
        : timeText(rtoMs),
  ]);
  const rest =
    others === undefined
      ? ''
      : `<p class="quiet">${count(worst.length - shown.length)} other units had no gap longer than ${timeText(others.longestGapMs)}.</p>`;
  return section(
    'Units',
    table(
      'By their longest gap.',
      ['unit', 'its leader was hit', 'longest gap', 'recovery time'],
      rows,
    ),
    rest,
  );
}
