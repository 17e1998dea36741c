import type { BookRow } from '../book/book.ts';
import { type BalanceStatistics, changeOf, compareBalances, expectedBalances } from './balances.ts';
import { customerOf } from './booked-row.ts';
import type { PriorState } from './prior-state.ts';

/**
 * The result of checking a replayed transaction file against the ledger. Amounts are in minor
 * units.
 */
export interface ReplayVerdict extends Omit<BalanceStatistics, 'rows'> {
  /** Number of booked rows, including those that were booked before this run. */
  readonly booked: number;
  readonly existed: number;
  /**
   * The first row after which the ledger's balance differs from the running sum of the rows, or
   * null if there is none.
   */
  readonly wrong: {
    readonly row: BookRow;
    readonly balance: bigint;
    readonly expected: bigint;
  } | null;
  /**
   * Number of customers for whom the file doesn't continue where the ledger left off: the opening
   * balance that their rows imply differs from their ledger balance before those rows.
   */
  readonly gaps: number;
}

/**
 * Compares the ledger's balance after each booked row with the balance recorded in the file, and
 * with the running sum of the rows. The sums start at each customer's balance before the file, and
 * include rows booked by earlier runs.
 *
 * @param returned the balance that the ledger returned for each row that this run booked, by
 * transaction_id
 */
export function checkReplay(
  rows: readonly BookRow[],
  before: PriorState,
  returned: ReadonlyMap<number, bigint>,
): ReplayVerdict {
  /**
   * Per customer, the sum of the rows that earlier runs booked and that the loop below has not
   * reached yet. The ledger's balances already include them.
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
  /** Customers with an unbooked row, whose later rows can't be checked. */
  const ended = new Set<number>();
  const checked: BookRow[] = [];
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
    checked.push(row);
    balances.push((inLedger.get(accountId) ?? 0n) - (ahead.get(accountId) ?? 0n));
  }

  const expected = expectedBalances(checked, opening);
  const wrong = balances.findIndex((balance, i) => balance !== expected[i]);
  const { balancesExact, balanceOffMax } = compareBalances(checked, balances);
  return {
    booked: existed + returned.size,
    existed,
    balancesExact,
    balanceOffMax,
    wrong:
      wrong < 0
        ? null
        : { row: checked[wrong]!, balance: balances[wrong]!, expected: expected[wrong]! },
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
