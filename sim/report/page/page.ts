import { documentOf } from '../html/document.ts';
import { escaped } from '../html/escape.ts';
import { timeText } from '../html/figure-text.ts';
import { section } from '../html/html.ts';
import type { Incident } from '../incidents.ts';
import { jsonLine } from '../json.ts';
import type { Marks } from '../marks.ts';
import type { Report } from '../report.ts';
import { budgetSection } from './budget.ts';
import { headOf } from './head.ts';
import { HOVER, hoverData } from './hover.ts';
import {
  coverageSection,
  findingsSection,
  logSection,
  lossSection,
  moneySection,
} from './proofs.ts';
import { HATCHES, STYLE } from './style.ts';
import { faultsSection, marksSection, unitsSection, verdictSection } from './tables.ts';
import { timelineOf } from './timeline.ts';

/** The page needs nothing from elsewhere, so that it can be read, printed and filed. */
export function pageOf(report: Report): string {
  const { record, again, verdict } = report;
  const body = [
    HATCHES + headOf(report),
    verdictSection(report),
    findingsSection(report),
    timelineSection(report),
    marksSection(report),
    faultsSection(report),
    unitsSection(report),
    lossSection(report),
    moneySection(report),
    budgetSection(report),
    coverageSection(report),
    logSection(report),
    againSection(report, again),
  ];
  return documentOf({
    title: `Evenkeel drill ${record.plan.drill}, seed ${record.plan.seed}: ${verdict}`,
    style: STYLE,
    body: body.join('\n'),
    script: HOVER,
  });
}

function timelineSection(report: Report): string {
  const { record, marks } = report;
  const whole = figure(report, marks.run, 0, record.endedMs, 'whole', 'The whole run', '');
  const worst = worstIncident(report);
  if (worst === null) return section('Timeline', whole);
  const [fromMs, toMs] = closeUp(worst.incident, worst.marks, record.endedMs);
  const about =
    marks.incidents.length === 1
      ? 'The same around the fault.'
      : `The same around the incident at ${timeText(worst.incident.atMs)}, the one that interrupted a unit the longest; marks are its own.`;
  return section(
    'Timeline',
    whole,
    figure(report, worst.marks, fromMs, toMs, 'close', 'The worst incident', about),
  );
}

function figure(
  report: Report,
  marks: Marks,
  fromMs: number,
  toMs: number,
  id: string,
  title: string,
  about: string,
): string {
  const { svg, series } = timelineOf(report, marks, fromMs, toMs, id, title);
  const buckets = `Each step is ${timeText(series.bucketMs)}.`;
  return `<figure data-series="${escaped(hoverData(series))}">${svg}
<p class="readout" aria-hidden="true"></p><figcaption>${about} ${buckets}</figcaption></figure>`;
}

interface Marked {
  readonly incident: Incident;
  readonly marks: Marks;
}

/** The worst incident has the longest way from its fault to the first success of every unit hit. */
function worstIncident({ marks, record }: Report): Marked | null {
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

/** The close-up reaches from somewhat before the fault to well after errors were normal again. */
function closeUp({ atMs }: Incident, { T3, T4, T5 }: Marks, endedMs: number): [number, number] {
  const ends = [T3.atMs, T4.atMs, T5.atMs].filter((ms) => ms !== null);
  const lengthMs = Math.max(CLOSE_MS_MIN, ...ends.map((ms) => ms - atMs));
  const stepMs = 100;
  const fromMs = Math.floor((atMs - lengthMs / 2) / stepMs) * stepMs;
  const toMs = Math.ceil((atMs + lengthMs * 2) / stepMs) * stepMs;
  return [Math.max(0, fromMs), Math.min(toMs, endedMs)];
}

function againSection(report: Report, again: string): string {
  return section(
    'Again',
    '<p>This command repeats the run; a simulated one comes out with the same run hash.</p>',
    `<pre><code>${escaped(again)}</code></pre>`,
    '<p>For machines:</p>',
    `<pre id="json"><code>${escaped(jsonLine(report))}</code></pre>`,
    '<footer>How each figure is defined stands in docs/operate/drills.md.</footer>',
  );
}
