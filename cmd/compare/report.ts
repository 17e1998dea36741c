import { type Day, formatDay } from '../../bank/basics/dates.ts';
import type { Ledger } from '../../client/index.ts';
import type { CompareSummary, Discrepancy } from '../../tools/migrate/compare/compare.ts';
import type { DayEnds } from '../../tools/migrate/compare/days.ts';
import type {
  BalanceDifference,
  SuspectTransfer,
} from '../../tools/migrate/compare/differences.ts';
import type { PostedChange } from '../../tools/migrate/compare/histories.ts';
import type { OldBalance } from '../../tools/migrate/compare/worksheet.ts';
import { formatId } from '../../tools/terminal/parse.ts';
import { amountText, toJson } from '../../tools/terminal/show.ts';
import { timeText } from '../../tools/terminal/time.ts';
import { type CompareFlags, NOW } from './flags.ts';

/** The inputs of a balance comparison that are needed to format its findings. */
export interface ReportContext
  extends Pick<CompareFlags, 'numberIn' | 'code' | 'positive' | 'day' | 'dayBy'> {
  readonly files: readonly string[];
  readonly ledger: Ledger;
  readonly ends: DayEnds;
}

const WOULD_AGREE: Readonly<Record<SuspectTransfer['reason'], string>> = {
  same_amount: 'without it they would agree',
  opposite_side: 'they would agree if it had gone the other way',
  from_here_on: 'they would agree without it and those that follow it',
};

export function findingText(finding: Discrepancy, context: ReportContext): string {
  const account = `account ${formatId(finding.account)}`;
  const has = `this number as ${context.numberIn}`;
  switch (finding.kind) {
    case 'not_in_ledger': {
      const { old } = finding;
      const code = context.code === undefined ? '' : ` of code ${context.code}`;
      const listed = `the old core has ${money(old.balance, context)} on ${formatDay(old.day)}`;
      const none = `no account${code} has ${has}`;
      return `${account} is not in the ledger: ${none}; ${listed} (${locationOf(old, context)})`;
    }
    case 'ambiguous': {
      const ids = finding.ids.map(formatId).join(', ');
      return `${account} was not compared: ${ids} all have ${has}; choose by --code`;
    }
    case 'not_in_file': {
      const held = `${money(finding.ledgerBalance, context)} on ${formatDay(finding.day)}`;
      return `${account}${idText(finding)} is not in the files, and the ledger has ${held}`;
    }
    case 'differs': {
      const head = `${account}${idText(finding)} differs from ${formatDay(finding.old.day)} on`;
      return [head, ...differenceLines(finding, context)].join('\n  ');
    }
  }
}

function idText({ account, id }: { readonly account: bigint; readonly id: bigint }): string {
  return account === id ? '' : ` (${formatId(id)})`;
}

function differenceLines(difference: BalanceDifference, context: ReportContext): string[] {
  const { agreedOn, old, ledgerBalance, agreesAgainOn, lastDifference } = difference;
  const gap = money(ledgerBalance - old.balance, context);
  return [
    `old core  ${money(old.balance, context)} (${locationOf(old, context)})`,
    `ledger    ${money(ledgerBalance, context)}, a difference of ${gap}`,
    agreedOn === null
      ? 'before    no earlier day was compared, so the difference may be older'
      : `before    they agreed on ${formatDay(agreedOn)}`,
    ...transferLines(difference, context),
    agreesAgainOn === null
      ? `after     they differ by ${money(lastDifference, context)} on the account's last day`
      : `after     they agree again on ${formatDay(agreesAgainOn)}`,
  ];
}

function transferLines(difference: BalanceDifference, context: ReportContext): string[] {
  const { agreedOn, transfers, firstTransfer, suspect } = difference;
  const when = agreedOn === null ? 'on that day' : 'since then';
  if (firstTransfer === null) {
    const lacks = agreedOn === null ? '' : ', so it lacks what the old core has booked';
    return [`transfer  the ledger has none ${when}${lacks}`];
  }
  const which = transfers === 1 ? 'the only one' : `the first of ${transfers}`;
  const first = `transfer  ${which} ${when} is ${movementText(firstTransfer, context)}`;
  if (suspect === null) {
    const causes = 'an amount differs, the ledger lacks a booking, or there are several mistakes';
    return [first, `suspect   none fits: ${causes}`];
  }
  const { transfer, reason, alike } = suspect;
  const named = transfer.id === firstTransfer.id ? 'that one' : movementText(transfer, context);
  const others = alike > 1 ? `; it is the last of ${alike} that fit` : '';
  return [first, `suspect   ${named}: ${WOULD_AGREE[reason]}${others}`];
}

function movementText({ id, change, timestamp }: PostedChange, context: ReportContext): string {
  return `${formatId(id)}, ${money(change, context)} at ${timeText(timestamp)}`;
}

export function summaryText(
  summary: CompareSummary,
  { ends, positive, day, dayBy }: ReportContext,
): string {
  const { firstDay, lastDay, balances, agree, differ, agreeAgain, endEarly } = summary;
  const days = [...new Set([firstDay, lastDay])].map(formatDay).join(' to ');
  const counts = [
    [differ, `differ${agreeAgain > 0 ? ` (${agreeAgain} only for a time)` : ''}`],
    [summary.notInLedger, 'not in the ledger'],
    [summary.notInFile, 'not in the files'],
    [summary.ambiguous, 'ambiguous'],
  ] as const;
  const found = counts.filter(([count]) => count > 0).map((count) => `, ${count.join(' ')}`);
  const end = day === NOW ? NOW : `${timeText(ends.endOf(lastDay) + 1n).slice(0, 19)}Z`;
  const otherSide = positive === 'credit' ? 'debit' : 'credit';
  return [
    `compared ${balances} balances of ${days}${dayBy === 'time' ? `, up to ${end}` : ''}`,
    ...(endEarly > 0
      ? [
          `${endEarly} accounts have no row for ${formatDay(lastDay)}: each counts up to its last row`,
        ]
      : []),
    ...(summary.oppositeSign * 2 > differ
      ? [`${summary.oppositeSign} accounts differ by their sign: is it --positive ${otherSide}?`]
      : []),
    `${summary.ok ? 'ok' : 'WRONG'}: ${agree} accounts agree${found.join('')}`,
  ].join('\n');
}

function money(minor: bigint, { ledger }: ReportContext): string {
  return amountText({ ledgers: [ledger] }, ledger.number, minor);
}

function locationOf({ file, line }: OldBalance, { files }: ReportContext): string {
  return `${files[file]}:${line}`;
}

/**
 * Formats a finding as one line of JSON, with days as YYYY-MM-DD and the file's name for its index.
 */
export function findingJson(finding: Discrepancy, { files }: ReportContext): string {
  const head = { kind: finding.kind, account: formatId(finding.account) };
  const oldJson = ({ day, balance, file, line }: OldBalance) => ({
    day: formatDay(day),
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
      return toJson({ ...finding, ...head, day: formatDay(finding.day) });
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

export function summaryJson(summary: CompareSummary, { ledger }: ReportContext): string {
  const days = { firstDay: formatDay(summary.firstDay), lastDay: formatDay(summary.lastDay) };
  return toJson({ kind: 'summary', ledger: ledger.number, ...summary, ...days });
}

function dayJson(day: Day | null): string | null {
  return day === null ? null : formatDay(day);
}

function movementJson(movement: PostedChange | null) {
  return movement && { ...movement, day: formatDay(movement.day) };
}
