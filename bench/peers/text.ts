import type { PeersReport } from './report.ts';
import {
  conditionsOf,
  legendOf,
  openLoopTable,
  promisesOf,
  type ResultTable,
  spaceTable,
  speedTable,
  threadsTable,
} from './tables.ts';

export function reportText(report: PeersReport): string {
  return written(report, ({ title, head, rows }) => {
    const lines = [head, ...rows];
    const widths = head.map((_, i) => Math.max(...lines.map((cells) => cells[i]!.length)));
    const pad = (cell: string, i: number) =>
      i === 0 ? cell.padEnd(widths[i]!) : cell.padStart(widths[i]!);
    return [title, ...lines.map((cells) => `  ${cells.map(pad).join('  ')}`)];
  });
}

export function reportMarkdown(report: PeersReport): string {
  return written(report, ({ title, head, rows }) => {
    const rule = head.map((_, i) => (i === 0 ? '---' : '--:'));
    return [
      `**${title}**`,
      '',
      ...[head, rule, ...rows].map((cells) => `| ${cells.join(' | ')} |`),
    ];
  });
}

function written(report: PeersReport, linesOf: (table: ResultTable) => string[]): string {
  const list = (items: readonly string[]) => items.map((item) => `- ${item}`);
  const contests = report.contests.flatMap((contest) => [
    ...report.plan.workloads.map((workload) => linesOf(speedTable(contest, workload))),
    ...report.plan.rates.map((rate) => linesOf(openLoopTable(contest, rate))),
    linesOf(threadsTable(contest)),
    linesOf(spaceTable(contest)),
    list(promisesOf(contest)),
  ]);
  return [conditionsOf(report), ...contests, legendOf(report)]
    .map((lines) => lines.join('\n'))
    .join('\n\n');
}
