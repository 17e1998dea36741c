import { TRANSFER_ROW_WORDS } from '../../../ledger/layout.ts';
import { READ_SCAN_ROWS_MAX, STATEMENTS_MAX } from '../limits.ts';
import { concat } from '../words.ts';
import { AccountHistory } from './account-history.ts';
import { pageAfterGap } from './archived.ts';
import { boundsOf, FilterBit, FilterWord, filterCode, hasBit, isListed } from './filter.ts';
import { collectPage, type PageCandidates, packPage, type UnitPage } from './page.ts';
import { rowTimestampOf } from './row.ts';
import type { ReadSource } from './source.ts';

const WITH_BALANCES = FilterBit.balances | FilterBit.part;

/**
 * Returns a packed page of an account's transfers: the page header, the account's record, and the
 * transfers, each followed by the balances after it (BALANCES_WORDS) if requested. Empty if there
 * is no such account.
 *
 * For an account that is sharded over all units, the gateway must sum the shards' running balances.
 * It then gets all of this shard's history records, including internal ones, preceded by the
 * balances before the oldest unless those are archived.
 */
export function accountTransfers(source: ReadSource, filter: Uint32Array): Uint32Array {
  const accountId = filter.slice(FilterWord.accountId, FilterWord.accountId + 4);
  const handle = source.machine.findAccount(accountId, 0);
  if (handle < 0) return new Uint32Array(0);
  return transfersPage(new AccountHistory(source, accountId, handle), filter);
}

/**
 * Returns a packed page of an existing account's transfers that match the filter: the page header,
 * the account's record, and the transfers, with their running balances if requested.
 */
export function transfersPage(history: AccountHistory, filter: Uint32Array): Uint32Array {
  const { from, to } = boundsOf(filter);
  const gap = hasBit(filter, FilterBit.blocks)
    ? null
    : history.gap(from, to, filterCode(filter), hasBit(filter, WITH_BALANCES));
  const page = pageAfterGap(gap, filter, (start) => readPage(history, filter, start));
  const account = history.record();
  if (!hasBit(filter, FilterBit.part) || !history.hasBalancesAt(to)) return packPage(page, account);
  const oldest = hasBit(filter, FilterBit.reversed) ? page.rows.at(-1) : page.rows[0];
  return packPage(page, account, balancesBefore(history, oldest, to));
}

function readPage(history: AccountHistory, filter: Uint32Array, start: bigint): UnitPage {
  const reversed = hasBit(filter, FilterBit.reversed);
  const isPart = hasBit(filter, FilterBit.part);
  const balances = hasBit(filter, WITH_BALANCES) ? new PageBalances(history, reversed) : null;
  let [from, to] = [start, boundsOf(filter).to];
  let isOver = false;
  const limit = filter[FilterWord.limit]!;
  const all = hasBit(filter, FilterBit.blocks) ? blockRows(history) : history;
  const candidates: PageCandidates = {
    limit,
    next: (max) => {
      const rows = isOver || from > to ? [] : all.rows(from, to, reversed, max);
      isOver = rows.length < max;
      const last = rows.at(-1);
      if (last !== undefined && reversed) to = rowTimestampOf(last) - 1n;
      else if (last !== undefined) from = rowTimestampOf(last) + 1n;
      return balances === null ? rows : balances.addTo(rows);
    },
    pick: (row) => (isPart || isListed(filter, row) ? row : null),
    timestampOf: rowTimestampOf,
  };
  const briefRows = Math.max(limit, READ_SCAN_ROWS_MAX / STATEMENTS_MAX);
  const read = collectPage(candidates, hasBit(filter, FilterBit.brief) ? briefRows : undefined);
  return history.endPage(read, start, reversed);
}

function blockRows(history: AccountHistory): Pick<AccountHistory, 'rows'> {
  const blocks = history.blocks().sort((a, b) => Number(rowTimestampOf(a) - rowTimestampOf(b)));
  return {
    rows: (from, to, reversed, limit) => {
      const within = blocks.filter(
        (row) => rowTimestampOf(row) >= from && rowTimestampOf(row) <= to,
      );
      return (reversed ? within.reverse() : within).slice(0, limit);
    },
  };
}

/**
 * Returns the account's balances before a transfer. `row` holds the transfer and then the balances
 * after it. Without a `row` they didn't change in the range, so those at time `to` are returned.
 */
function balancesBefore(
  history: AccountHistory,
  row: Uint32Array | undefined,
  to: bigint,
): Uint32Array {
  if (row === undefined) return history.balancesAt(to);
  const balances = row.slice(TRANSFER_ROW_WORDS);
  history.rollBack(balances, [row.subarray(0, TRANSFER_ROW_WORDS)]);
  return balances;
}

/**
 * Computes the running balances for a page's rows: looked up once, then carried from row to row.
 */
class PageBalances {
  readonly #history: AccountHistory;
  readonly #reversed: boolean;
  #balances: Uint32Array | null = null;
  /**
   * When reading newest first, the previous row, whose effect is yet to be undone. At most one
   * element.
   */
  #last: Uint32Array[] = [];

  constructor(history: AccountHistory, reversed: boolean) {
    this.#history = history;
    this.#reversed = reversed;
  }

  /**
   * Returns copies of the rows, each followed by the balances after it. The rows must directly
   * follow those of the last call.
   */
  addTo(rows: readonly Uint32Array[]): Uint32Array[] {
    const [first] = rows;
    if (first === undefined) return [];
    this.#history.prefetch(rows);
    const balances = this.#balances;
    if (balances === null) {
      this.#balances = this.#history.balancesAt(rowTimestampOf(first));
      return this.#extend(rows, this.#balances, true);
    }
    return this.#extend(rows, balances, false);
  }

  #extend(rows: readonly Uint32Array[], balances: Uint32Array, isStart: boolean): Uint32Array[] {
    return rows.map((row, i) => {
      if (this.#reversed) {
        this.#history.rollBack(balances, this.#last);
        this.#last = [row];
      } else if (!isStart || i > 0) {
        this.#history.roll(balances, [row]);
      }
      return concat([row.subarray(0, TRANSFER_ROW_WORDS), balances]);
    });
  }
}
