import { TransferRowWord } from '../../../ledger/layout.ts';
import type { AccountRowsQuery } from '../../core/books/books.ts';
import { sideOf } from '../../core/books/row.ts';
import { u64At } from '../../core/words.ts';

/**
 * The reads needed to list an account's transfers. They form a linked list: each stored transfer
 * has the booking time of the account's previous one.
 */
export interface LinkedHistory {
  transferAt(timestamp: bigint): Uint32Array;
  /**
   * Returns the booking time of a transfer of the account that is at least `rows` transfers after
   * the time `from`, as the start of a backward walk. Null if the sparse index of past balances has
   * no entry so late.
   */
  historyTimestamp(accountId: Uint32Array, from: bigint, rows: number): bigint | null;
}

/**
 * Returns an account's transfers in a time range, by following each one's link to the account's
 * previous transfer. The index of past balances, which has an entry at least every 64 transfers,
 * supplies the starting point. So a query reads at most `limit` + 128 rows, whatever the account's
 * age and the direction, and holds at most `limit`. Reading a row takes a few microseconds.
 */
export function walkTransfers(history: LinkedHistory, query: AccountRowsQuery): Uint32Array[] {
  if (query.newestRowTimestamp === 0n || query.limit <= 0) return [];
  return query.reversed ? newestFirst(history, query) : oldestFirst(history, query);
}

function newestFirst(history: LinkedHistory, query: AccountRowsQuery): Uint32Array[] {
  const start = startAtOrAfter(history, query, 0, query.toTimestamp);
  return walkBack(history, query, start).take(query.limit).toArray();
}

/**
 * Returns the account's oldest `limit` transfers in the query's range. Each transfer links only to
 * the previous one, so the walk starts at least `limit` transfers after `fromTimestamp`, and keeps
 * the last ones seen in a ring buffer.
 */
function oldestFirst(history: LinkedHistory, query: AccountRowsQuery): Uint32Array[] {
  const enough = startAtOrAfter(history, query, query.limit, query.fromTimestamp);
  const last = startAtOrAfter(history, query, 0, query.toTimestamp);
  const ring: Uint32Array[] = [];
  let seen = 0;
  for (const row of walkBack(history, query, enough < last ? enough : last)) {
    ring[seen % query.limit] = row;
    seen += 1;
  }
  const oldest = seen % ring.length || 0;
  return [...ring.slice(oldest), ...ring.slice(0, oldest)].reverse();
}

/**
 * Returns the booking time at which to start walking backwards through an account's transfers: that
 * of one at least `rows` transfers after `timestamp`, or else of its newest.
 */
function startAtOrAfter(
  history: LinkedHistory,
  query: AccountRowsQuery,
  rows: number,
  timestamp: bigint,
): bigint {
  if (timestamp >= query.newestRowTimestamp) return query.newestRowTimestamp;
  const entry = history.historyTimestamp(query.accountId, timestamp, rows);
  return entry !== null && entry < query.newestRowTimestamp ? entry : query.newestRowTimestamp;
}

function* walkBack(
  history: LinkedHistory,
  query: AccountRowsQuery,
  start: bigint,
): Generator<Uint32Array> {
  let timestamp = start;
  while (timestamp >= query.fromTimestamp && timestamp !== 0n) {
    const row = history.transferAt(timestamp);
    const side = sideOf(row, query.accountId);
    if (side === null) {
      throw new Error(`the history of an account leads to row ${timestamp}, which is not its own`);
    }
    if (timestamp <= query.toTimestamp) yield row;
    const link = side === 'debit' ? TransferRowWord.previousDebit : TransferRowWord.previousCredit;
    const previous = u64At(row, link);
    if (previous >= timestamp) throw new Error(`row ${timestamp} links forward, to ${previous}`);
    timestamp = previous;
  }
}
