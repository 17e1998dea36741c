import type { FaultRecord } from '../../plan/plan.ts';
import { count, timeText } from '../html/format.ts';
import { escaped, passed, section, type TableCell, table } from '../html/html.ts';
import { MILESTONES, type Milestone, type MilestoneId, type RunMilestones } from '../milestones.ts';
import type { RunReport } from '../report.ts';
import type { VerdictRow } from '../verdict-row.ts';

const IDS = Object.keys(MILESTONES) as MilestoneId[];

/** Renders the table of checks. Failed ones come first, and passed ones are collapsed. */
export function checksSection({ checks, isSafetyOnly }: RunReport): string {
  const tableOf = (some: readonly VerdictRow[]): string =>
    table(
      '',
      ['check', 'bound', 'measured', ''],
      some.map(({ check, bound, measured, pass }) => [check, bound, measured, passed(pass)]),
      [1, 2, 3],
    );
  const failed = checks.filter(({ pass }) => !pass);
  const others = checks.filter(({ pass }) => pass);
  return section(
    'Checks',
    `<p>${isSafetyOnly ? 'No' : 'The'} bounds were set before the run, and every check must pass. A run also fails if a fault had no effect or a check was never made, because it has then shown nothing.</p>`,
    failed.length === 0 ? '' : `<div class="failed">${tableOf(failed)}</div>`,
    others.length === 0
      ? ''
      : `<details><summary>${others.length} of ${checks.length} checks passed</summary>${tableOf(others)}</details>`,
  );
}

export function milestonesSection({ marks }: RunReport): string {
  const { run, incidents } = marks;
  const rows = IDS.map((id): TableCell[] => {
    const mark = run[id];
    const { atMs } = mark;
    const sinceMs = atMs === null || run.T0.atMs === null ? null : atMs - run.T0.atMs;
    if (mark.atMs === null) return [`${id} ${MILESTONES[id]}`, { html: whyNot(mark) }, ''];
    return [
      `${id} ${MILESTONES[id]}`,
      { html: `<span class="nowrap">${timeText(mark.atMs)}</span>` },
      sinceMs === null ? '' : `+${timeText(sinceMs)}`,
    ];
  });
  return section(
    'What happened when',
    `<p>Times count from the start of the load.${incidents.length > 1 ? ' T0 to T2 are the first of the run, T3 to T8 the last.' : ''}</p>`,
    table('', ['milestone', 'at', 'after T0'], rows, [1]),
    incidents.length > 1 ? incidentTable(marks) : '',
  );
}

function whyNot(mark: Milestone & { atMs: null }): string {
  const style = mark.missing ? 'wrong' : 'quiet';
  return `<span class="${style}">did not happen: ${escaped(mark.why)}</span>`;
}

/**
 * Renders one row of recovery milestones per incident. Footnotes explain those that weren't
 * reached.
 */
function incidentTable({ incidents }: RunMilestones): string {
  const notes: string[] = [];
  const note = (mark: Milestone & { atMs: null }) => {
    if (!notes.includes(mark.why)) notes.push(mark.why);
    const number = notes.indexOf(mark.why) + 1;
    const style = mark.missing ? ' class="wrong"' : '';
    return `<span${style}>${mark.missing ? '✗' : '–'}<sup>${number}</sup></span>`;
  };
  const rows = incidents.map(({ incident, marks }): TableCell[] => [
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
    'An incident is a set of faults that began together. Times count from its T0.',
    ['T0 at', ...IDS.slice(1)],
    rows,
  )}<ol class="notes">${list}</ol>`;
}

export function faultsSection({ record }: RunReport): string {
  const { faults } = record;
  if (faults.length === 0) return section('Faults', '<p>This run had no faults.</p>');
  const rows = faults.map((fault, i): TableCell[] => [
    `${i + 1} ${fault.text}`,
    timeText(fault.atMs),
    fault.endedMs === null ? 'with the run' : timeText(fault.endedMs),
    unitsText(fault),
    fault.bit ? 'yes' : { html: '<span class="wrong">✗ no</span>' },
  ]);
  return section(
    'Faults',
    table('', ['fault', 'began', 'ended', 'leaders hit, by unit', 'took effect'], rows, [3]),
  );
}

/** Formats the units whose leader a fault hit, with ranges, as in `1–4, 7`. */
function unitsText({ unitsHit }: FaultRecord): string {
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

export function unitsSection({ metrics }: RunReport): string {
  const worst = [...metrics.units].sort(
    (a, b) => b.longestGapMs - a.longestGapMs || a.unit - b.unit,
  );
  const shown = worst.slice(0, UNITS_SHOWN_MAX);
  const others = worst[UNITS_SHOWN_MAX];
  const rows = shown.map(({ unit, hit, longestGapMs, rtoMs }): TableCell[] => [
    `unit ${unit}`,
    hit ? 'yes' : 'no',
    timeText(longestGapMs),
    rtoMs === null
      ? { html: '<span class="wrong">did not recover</span>' }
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
      'Sorted by longest gap.',
      ['unit', 'its leader was hit', 'longest gap', 'recovery time'],
      rows,
    ),
    rest,
  );
}
