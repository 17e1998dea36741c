import type { MoneyProof } from '../../check/checker.ts';
import { cityFacts } from '../cities.ts';
import { count, timeText } from '../html/format.ts';
import { escaped, passed, section, type TableCell, table } from '../html/html.ts';
import type { RunReport } from '../report.ts';

/**
 * Renders the section that compares the acknowledged transfers with those found afterwards, and
 * lists lost ids.
 */
export function lossSection({ record, metrics }: RunReport): string {
  const { acknowledged, acknowledgedLost } = metrics;
  const { lost, found } = record.acknowledged;
  const rows: TableCell[][] = [
    ['acknowledged to a client', count(acknowledged)],
    ['found in every replica, with the same id and content', count(found)],
    ['missing, or booked with different content', count(acknowledgedLost)],
  ];
  const ids =
    lost.length === 0
      ? ''
      : `<p class="wrong">Lost${lost.length < acknowledgedLost ? ` (the first ${lost.length})` : ''}:</p><pre>${escaped(lost.join('\n'))}</pre>`;
  if (record.cities !== undefined)
    return section(
      'Acknowledged transfers',
      table('', ['', ''], cityFacts(record.cities, metrics.rtoMs), [1]),
      '<p>After the run has settled, each acknowledged id is looked up in the books of every replica of its unit. For a request that had to be sent again, the answer of the successor counts.</p>',
      table('', ['', 'transfers'], rows),
      ids,
    );
  return section(
    'Acknowledged transfers',
    `<p>Recovery point: ${acknowledgedLost === 0 ? 'no transfer lost' : `<span class="wrong">${count(acknowledgedLost)} transfers lost</span>`}. After the run has settled, each acknowledged id is looked up in the books of every replica of its unit.</p>`,
    table('', ['', 'transfers'], rows),
    ids,
  );
}

/**
 * Maximum number of rows of debits and credits that are all shown. With more, only the unbalanced
 * ones are, and the full table is collapsed.
 */
const MONEY_ROWS_MAX = 12;

export function moneySection({ record: { money } }: RunReport): string {
  const ledgers = [...new Set(money.map(({ ledger }) => ledger))].sort((a, b) => a - b);
  const totals = ledgers.map((ledger) => {
    const rows = money.filter((row) => row.ledger === ledger);
    return moneyRow(`ledger ${ledger}, all units`, rows);
  });
  const uneven = money.filter((row) => !isEven([row]));
  const rowOf = (row: MoneyProof) => moneyRow(`ledger ${row.ledger}, unit ${row.unit}`, [row]);
  const head = ['', 'debits posted', 'credits posted', 'debits pending', 'credits pending', ''];
  const few = money.length <= MONEY_ROWS_MAX;
  const each = few
    ? table('', head, [...totals, ...money.map(rowOf)])
    : `${table('', head, [...totals, ...uneven.map(rowOf)])}<details><summary>each unit</summary>${table('', head, money.map(rowOf))}</details>`;
  return section(
    'Debits and credits',
    '<p>These are the sums over all accounts after the run, clearing accounts included, in minor units. In every unit debits must equal credits.</p>',
    money.length === 0 ? '<p class="wrong">Not checked.</p>' : each,
  );
}

function moneyRow(name: string, rows: readonly MoneyProof[]): TableCell[] {
  const sum = (of: (row: MoneyProof) => bigint) =>
    count(rows.reduce((total, row) => total + of(row), 0n));
  return [
    name,
    sum((row) => row.debitsPosted),
    sum((row) => row.creditsPosted),
    sum((row) => row.debitsPending),
    sum((row) => row.creditsPending),
    passed(isEven(rows)),
  ];
}

function isEven(rows: readonly MoneyProof[]): boolean {
  return rows.every(
    (row) => row.debitsPosted === row.creditsPosted && row.debitsPending === row.creditsPending,
  );
}

/** Display names for the keys of some coverage counters. Saved runs and JSON keep the keys. */
const PATH_WORDS: ReadonlyMap<string, string> = new Map([
  ['books copied', 'snapshot installed'],
  ['part of books copied', 'part of a snapshot received'],
  ['copy of books broken off', 'snapshot interrupted'],
  ['log rotten, fetched from peers', 'corrupt log repaired from peers'],
  ['newer rules in force', 'cluster version raised'],
  ['copy deleted', 'replica deleted'],
]);

/** Renders how often the run took each rare code path, or nothing if there are no counters. */
export function coverageSection({ record: { coverage } }: RunReport): string {
  const rows = Object.entries(coverage).map(([what, times]): TableCell[] => [
    PATH_WORDS.get(what) ?? what,
    count(times),
  ]);
  if (rows.length === 0) return '';
  return section(
    'Coverage',
    '<p>The table counts how often the run took rare code paths. The run says nothing about paths that it did not take.</p>',
    `<div class="columns">${table('', ['path', 'times'], rows)}</div>`,
  );
}

const FINDINGS_MAX = 100;
const LOG_LINES_MAX = 60;

export function findingsSection({ record: { findings } }: RunReport): string {
  if (findings.length === 0) return '';
  const rows = findings.slice(0, FINDINGS_MAX).map(({ check, text }): TableCell[] => [check, text]);
  const rest =
    findings.length > FINDINGS_MAX
      ? `<p class="wrong">And ${count(findings.length - FINDINGS_MAX)} more.</p>`
      : '';
  return section('Violations', table('', ['check', 'found'], rows, [1]), rest);
}

export function logSection({ record: { log } }: RunReport): string {
  const warnings = log.filter(({ level }) => level !== 'info').slice(0, LOG_LINES_MAX);
  if (warnings.length === 0) return '';
  const rows = warnings.map(({ atMs, server, level, text }): TableCell[] => [
    timeText(atMs),
    `server ${server}`,
    level,
    text,
  ]);
  return section(
    'Server warnings',
    `<details><summary>${warnings.length === LOG_LINES_MAX ? 'the first ' : ''}${warnings.length} ${warnings.length === 1 ? 'line' : 'lines'}</summary>${table('', ['at', 'by', 'level', 'text'], rows, [1, 2, 3])}</details>`,
  );
}
