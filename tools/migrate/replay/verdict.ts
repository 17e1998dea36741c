import type { BookRow } from '../book/book.ts';
import { changeOf, compareBalances, expectedBalances } from './balances.ts';
import type { Before } from './before.ts';
import { customerOf } from './booked-row.ts';

/** The state of a book in the ledger after a run. Amounts are in minor units. */
export interface Verdict {
  /** Counts the booked rows, including those from before the run. */
  readonly booked: number;
  readonly existed: number;
  /** Counts the booked rows after which the balance equals the recorded one. */
  readonly balancesExact: number;
  readonly balanceOffMax: bigint;
  /**
   * The first row after which the ledger's balance doesn't follow from the one before it, or null
   * if there is none.
   */
  readonly wrong: {
    readonly row: BookRow;
    readonly balance: bigint;
    readonly expected: bigint;
  } | null;
  /**
   * Counts the customers whose recorded balances don't continue from what they had in the ledger.
   */
  readonly gaps: number;
}

/**
 * Compares the balance after each booked row with the bank's record, and with plain addition. Both
 * begin with the customer's balance before the file, and take the rows in their order, including
 * those from before the run.
 *
 * @param returned maps the transaction_id of each row that this run has booked to the balance that
 * the ledger returned
 */
export function judge(
  rows: readonly BookRow[],
  before: Before,
  returned: ReadonlyMap<number, bigint>,
): Verdict {
  /**
   * Rows from before the run have changed these balances already, though some of them are further
   * down in the file.
   */
  const ahead = new Map<number, bigint>();
  for (const { transfer } of before.booked.values()) {
    const { accountId, change } = customerOf(transfer);
    ahead.set(accountId, (ahead.get(accountId) ?? 0n) + change);
  }
  const opening = new Map(before.balances);
  for (const [accountId, change] of ahead) {
    opening.set(accountId, (opening.get(accountId) ?? 0n) - change);
  }

  const inLedger = new Map(before.balances);
  /**
   * These customers have a row that isn't booked, so nothing can be said about their later rows.
   */
  const ended = new Set<number>();
  const judged: BookRow[] = [];
  const balances: bigint[] = [];
  let existed = 0;
  for (const row of rows) {
    const { accountId, transactionId } = row;
    const balance = returned.get(transactionId);
    if (before.booked.get(transactionId)?.changes.length === 0) {
      existed += 1;
      ahead.set(accountId, ahead.get(accountId)! - changeOf(row));
    } else if (balance === undefined) {
      ended.add(accountId);
    } else {
      inLedger.set(accountId, balance);
    }
    if (ended.has(accountId)) continue;
    judged.push(row);
    balances.push((inLedger.get(accountId) ?? 0n) - (ahead.get(accountId) ?? 0n));
  }

  const expected = expectedBalances(judged, opening);
  const wrong = balances.findIndex((balance, i) => balance !== expected[i]);
  const { balancesExact, balanceOffMax } = compareBalances(judged, balances);
  return {
    booked: existed + returned.size,
    existed,
    balancesExact,
    balanceOffMax,
    wrong:
      wrong < 0
        ? null
        : { row: judged[wrong]!, balance: balances[wrong]!, expected: expected[wrong]! },
    gaps: countGaps(rows, opening),
  };
}

function countGaps(rows: readonly BookRow[], opening: ReadonlyMap<number, bigint>): number {
  const seen = new Set<number>();
  let gaps = 0;
  for (const row of rows) {
    if (seen.has(row.accountId)) continue;
    seen.add(row.accountId);
    const recorded = BigInt(row.recordedBalance) - changeOf(row);
    if (recorded !== (opening.get(row.accountId) ?? 0n)) gaps += 1;
  }
  return gaps;
}
