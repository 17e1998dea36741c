import { CZK, formatMoney } from '../../terminal/money.ts';
import type { BookRun } from './run-book.ts';

const LISTED_MAX = 10;

/**
 * Formats a replay's result for `--json`. Programs rely on the field order, so new fields must come
 * last.
 */
export function reportJson(run: BookRun): string {
  return JSON.stringify({
    rows: run.rows,
    existed: run.existed,
    balances_exact: run.balancesExact,
    balance_off_max: Number(run.balanceOffMax),
    transfers_per_second: run.perSecond,
    ok: run.ok,
    booked: run.booked,
    unanswered: run.unanswered,
  });
}

/** Formats a replay's result for people. */
export function reportText(run: BookRun): string {
  const { rows, booked, existed, unanswered, balancesExact, balanceOffMax, wrong } = run;
  const all = booked === rows ? '' : ` of ${rows}`;
  const lines = [
    `${booked}${all} rows booked, ${run.perSecond}/s; ${existed} of them were there before`,
    `${balancesExact} balances equal to the record, none more than ${balanceOffMax} minor units off`,
  ];
  if (unanswered > 0) {
    lines.push(
      `${unanswered} more may be booked, because no answer came: run the same command again to find out and to book the rest`,
    );
  }
  if (run.gaps > 0) {
    lines.push(
      `customers whose record doesn't continue from what they had before the file: ${run.gaps}. Is a file missing?`,
    );
  }
  if (run.twice.length > 0) {
    const named = run.twice.slice(0, LISTED_MAX).join(', ');
    const more = run.twice.length > LISTED_MAX ? ' and others' : '';
    lines.push(`booked more than once, by an earlier release: transactions ${named}${more}`);
  }
  if (wrong !== null) {
    const { row, balance, expected } = wrong;
    lines.push(
      `WRONG: after line ${row.line} customer ${row.accountId} has ${formatMoney(balance, CZK)}, and by addition ${formatMoney(expected, CZK)}: a fault of the ledger, or something else was booked there meanwhile`,
    );
  }
  return lines.join('\n');
}
