import { cityFacts } from './cities.ts';
import { clusterFacts } from './cluster-text.ts';
import { count, msText, percent, timeText } from './html/format.ts';
import { MILESTONES, type MilestoneId } from './milestones.ts';
import type { RunReport } from './report.ts';
import { safeText, unboundedText } from './report.ts';

/** Formats a run's verdict, checks, milestones and metrics for the terminal. */
export function reportText(report: RunReport): string {
  const { record, metrics, marks, checks, verdict, advice, again } = report;
  const isOnlySafe = verdict === 'pass' && report.isSafetyOnly;
  const { plan, runHash, cities } = record;
  const width = Math.max(...checks.map(({ check }) => check.length));
  const rows = checks.map(
    ({ check, bound, measured, pass }) =>
      `  ${pass ? 'pass' : 'FAIL'}  ${check.padEnd(width)}  ${measured}  (${bound})`,
  );
  const ids = Object.keys(MILESTONES) as MilestoneId[];
  const times = ids.map((id) => {
    const mark = marks.run[id];
    const text = mark.atMs === null ? `did not happen: ${mark.why}` : timeText(mark.atMs);
    return `  ${id}  ${MILESTONES[id].padEnd(26)}${text}`;
  });
  const { p50, p99, p999 } = metrics.latencyMs;
  const latency = [p50, p99, p999].map((ms) => (ms === null ? 'never' : msText(ms))).join(' / ');
  const facts = [
    ...(cities ? cityFacts(cities, metrics.rtoMs) : []),
    ...(typeof plan.topology === 'string' ? [] : clusterFacts(plan)),
  ];
  return [
    `${plan.drill}: ${isOnlySafe ? 'SAFE' : verdict.toUpperCase()}`,
    `  ${isOnlySafe ? safeText(report) : report.hypothesis + unboundedText(report)}`,
    ...(advice === null ? [] : [`  What to change: ${advice}`]),
    ...rows,
    '',
    ...times,
    '',
    `  ${count(metrics.offeredPerSecond)} requests per second offered, ${count(metrics.transfersPerSecond)} transfers per second booked`,
    `  availability ${percent(metrics.availability)}, answered within 2 s ${percent(metrics.answeredWithin2s)}`,
    `  latency p50 / p99 / p99.9: ${latency}; longest gap ${msText(metrics.longestGapMs)}`,
    ...facts.map(([name, text]) => `  ${name}: ${text}`),
    ...(runHash === null ? [] : [`  run hash ${runHash}`]),
    `again: ${again}`,
  ].join('\n');
}
