import { TARGETS, type YearCost } from '../budget.ts';
import { percent, timeText } from '../html/format.ts';
import { section, type TableCell, table } from '../html/html.ts';
import type { RunReport } from '../report.ts';

/**
 * Renders the error budget: how much of it the run used, and how much a year of such faults would.
 */
export function budgetSection({ budget, record }: RunReport): string {
  const { downMs, targets, year, yearTotal } = budget;
  const spent = targets.map(
    ({ target, allowedMs, spent: times, yearAllowedMs, yearSpent }): TableCell[] => [
      percent(target),
      timeText(allowedMs),
      timesText(times),
      timeText(yearAllowedMs),
      shareText(yearSpent),
    ],
  );
  const heads = TARGETS.map((target) => `of a year at ${percent(target)}`);
  const costs = [...year, ...(yearTotal === null ? [] : [yearTotal])].map((cost) => costRow(cost));
  return section(
    'Error budget',
    `<p>The downtime was <b>${timeText(downMs)}</b> of ${timeText(record.loadEndedMs)}. Each window of 100 ms in which a unit had requests and no success counts, divided by the number of units.</p>`,
    table(
      '',
      ['target', 'budget for this run', 'spent', 'budget for a year', 'spent of the year'],
      spent,
    ),
    year.length === 0
      ? ''
      : `<h3>A year of such faults</h3>
<p>The frequencies in this table are assumptions, so substitute your own. Each event is assumed to cost as much downtime as it did in this run.</p>` +
          table(
            '',
            ['event', 'assumed', 'in this run', 'cost of one', 'cost of a year', ...heads],
            costs,
            [1],
          ),
  );
}

function costRow({ what, rate, events, downMsAnEvent, downMsAYear, spent }: YearCost): TableCell[] {
  const sum = events === 0;
  return [
    what,
    rate,
    sum ? '' : events,
    sum ? '' : timeText(downMsAnEvent),
    timeText(downMsAYear),
    ...spent.map(shareText),
  ];
}

function shareText(share: number): TableCell {
  const text = percent(Number(share.toPrecision(3)));
  return share > 1 ? { html: `<span class="wrong">${text}, over budget</span>` } : text;
}

function timesText(times: number): string {
  return Number.isFinite(times) ? `${Number(times.toPrecision(3))} times` : '-';
}
