import { documentOf } from '../html/document.ts';
import { timeText } from '../html/format.ts';
import { escaped, section } from '../html/html.ts';
import type { FaultGroup } from '../incidents.ts';
import { jsonLine } from '../json.ts';
import { MILESTONES, type Milestones } from '../milestones.ts';
import type { RunReport } from '../report.ts';
import { budgetSection } from './budget.ts';
import { headerOf, metricsSection } from './header.ts';
import { HOVER, hoverData } from './hover.ts';
import {
  coverageSection,
  findingsSection,
  logSection,
  lossSection,
  moneySection,
} from './proofs.ts';
import { HATCHES, STYLE } from './style.ts';
import { checksSection, faultsSection, milestonesSection, unitsSection } from './tables.ts';
import { type ChartRange, marksWithin, runTimeline } from './timeline.ts';

/** Renders a run's report as one self-contained HTML page, which can be printed or filed. */
export function runPage(report: RunReport): string {
  const { record, again, isSafetyOnly } = report;
  const verdict = isSafetyOnly && report.verdict === 'pass' ? 'safe' : report.verdict;
  const body = [
    HATCHES + headerOf(report),
    timelineSection(report),
    checksSection(report),
    findingsSection(report),
    metricsSection(report),
    '<details><summary>Details: milestones, faults, units, money, error budget, rare paths and log</summary>',
    milestonesSection(report),
    faultsSection(report),
    unitsSection(report),
    lossSection(report),
    moneySection(report),
    budgetSection(report),
    coverageSection(report),
    logSection(report),
    '</details>',
    repeatSection(report, again),
  ];
  return documentOf({
    title: `Evenkeel drill ${record.plan.drill}, seed ${record.plan.seed}: ${verdict}`,
    style: STYLE,
    body: body.join('\n'),
    script: HOVER,
  });
}

function timelineSection(report: RunReport): string {
  const { record, marks, advice } = report;
  const change = advice === null ? '' : `<p><b>What to change.</b> ${escaped(advice)}</p>`;
  const whole = figure(report, {
    id: 'whole',
    title: 'The whole run',
    fromMs: 0,
    toMs: record.endedMs,
    marks: marks.run,
  });
  const worst = worstIncident(report);
  if (worst === null) return section('Timeline', whole, change);
  const [fromMs, toMs] = closeUp(worst.incident, worst.marks, record.endedMs);
  const title =
    marks.incidents.length === 1
      ? 'Close-up of the fault'
      : `Close-up of the longest interruption, at ${timeText(worst.incident.atMs)}`;
  const close = figure(report, { id: 'close', title, fromMs, toMs, marks: worst.marks });
  return section('Timeline', whole, change, `<h3>${title}</h3>`, close);
}

/**
 * Renders one timeline chart with its caption. The web console finds the data by the exact text
 * `<figure data-series="`: see server/console/drill/.
 */
function figure(report: RunReport, range: ChartRange): string {
  const { svg, series } = runTimeline(report, range);
  const key = marksWithin(range.marks, range).map(
    ({ id }) => `<span class="nowrap"><b>${id}</b> ${MILESTONES[id]}</span>`,
  );
  const step = `<span class="nowrap">one step is ${timeText(series.bucketMs)}</span>`;
  return `<figure data-series="${escaped(hoverData(series))}">${svg}
<figcaption>${[...key, step].join(' · ')}<p class="readout" aria-hidden="true"></p></figcaption></figure>`;
}

interface Marked {
  readonly incident: FaultGroup;
  readonly marks: Milestones;
}

/**
 * Returns the incident with the longest time until every unit answered again, or null if there is
 * none.
 */
function worstIncident({ marks, record }: RunReport): Marked | null {
  const lasted = ({ incident, marks: of }: Marked) => {
    if (of.T4.atMs !== null) return of.T4.atMs - incident.atMs;
    return of.T4.missing ? record.endedMs - incident.atMs : 0;
  };
  let worst: Marked | null = null;
  for (const one of marks.incidents) {
    if (worst === null || lasted(one) > lasted(worst)) worst = one;
  }
  return worst;
}

const CLOSE_MS_MIN = 600;

/**
 * Returns the time range for an incident's close-up: from shortly before the fault to well after
 * errors were normal again.
 */
function closeUp(
  { atMs }: FaultGroup,
  { T3, T4, T5 }: Milestones,
  endedMs: number,
): [number, number] {
  const ends = [T3.atMs, T4.atMs, T5.atMs].filter((ms) => ms !== null);
  const lengthMs = Math.max(CLOSE_MS_MIN, ...ends.map((ms) => ms - atMs));
  const stepMs = 100;
  const fromMs = Math.floor((atMs - lengthMs / 2) / stepMs) * stepMs;
  const toMs = Math.ceil((atMs + lengthMs * 2) / stepMs) * stepMs;
  return [Math.max(0, fromMs), Math.min(toMs, endedMs)];
}

function repeatSection(report: RunReport, again: string): string {
  return section(
    'Repeating this run',
    '<p>This command repeats the run. A simulated run gives the same run hash each time.</p>',
    `<pre><code>${escaped(again)}</code></pre>`,
    '<details><summary>The result as <code>--json</code> prints it</summary>',
    `<pre id="json"><code>${escaped(jsonLine(report))}</code></pre></details>`,
    '<footer>docs/reference/drills.md defines the figures.</footer>',
  );
}
