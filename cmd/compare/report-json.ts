import type { Finding, Summary } from '../../tools/migrate/compare/compare.ts';
import { type Day, dayText } from '../../tools/migrate/compare/days.ts';
import type { Movement } from '../../tools/migrate/compare/histories.ts';
import type { OldBalance } from '../../tools/migrate/compare/worksheet.ts';
import { formatId } from '../../tools/terminal/parse.ts';
import { toJson } from '../../tools/terminal/show.ts';
import type { Context } from './report-text.ts';

/** Writes a finding as one line of JSON, with days as YYYY-MM-DD and the file by its name. */
export function findingJson(finding: Finding, { files }: Context): string {
  const head = { kind: finding.kind, account: formatId(finding.account) };
  const oldJson = ({ day, balance, file, line }: OldBalance) => ({
    day: dayText(day),
    oldBalance: balance,
    file: files[file],
    line,
  });
  switch (finding.kind) {
    case 'not_in_ledger':
      return toJson({ ...head, ...oldJson(finding.old) });
    case 'ambiguous':
      return toJson({ ...head, ids: finding.ids.map(formatId) });
    case 'not_in_file':
      return toJson({ ...finding, ...head, day: dayText(finding.day) });
    case 'differs': {
      const { id, old, ledgerBalance, lastDifference, transfers, suspect } = finding;
      return toJson({
        ...{ ...head, id, ...oldJson(old), ledgerBalance },
        difference: ledgerBalance - old.balance,
        agreedOn: dayJson(finding.agreedOn),
        agreesAgainOn: dayJson(finding.agreesAgainOn),
        lastDifference,
        transfers,
        firstTransfer: movementJson(finding.firstTransfer),
        suspect: suspect && { ...suspect, transfer: movementJson(suspect.transfer) },
      });
    }
  }
}

export function summaryJson(summary: Summary, { ledger }: Context): string {
  const days = { firstDay: dayText(summary.firstDay), lastDay: dayText(summary.lastDay) };
  return toJson({ kind: 'summary', ledger: ledger.number, ...summary, ...days });
}

function dayJson(day: Day | null): string | null {
  return day === null ? null : dayText(day);
}

function movementJson(movement: Movement | null) {
  return movement && { ...movement, day: dayText(movement.day) };
}
