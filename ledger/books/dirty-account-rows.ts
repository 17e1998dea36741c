import { NO_ACCOUNT } from '../handle.ts';
import { findRow, findRowBefore } from '../ids/row-search.ts';
import { TransferRowWord, TransferWord } from '../layout.ts';
import { clearsDebit } from '../row-kind.ts';
import { HotWord } from '../state/account-store.ts';
import type { LedgerState } from '../state/state.ts';
import { equal } from '../u128.ts';
import { readU64 } from '../words.ts';

const { rowTimestamp } = TransferRowWord;

/**
 * A query over booked transfers: an inclusive range of booking times in this unit (ns), a direction
 * and a limit.
 */
export interface RowBounds {
  readonly from: bigint;
  readonly to: bigint;
  /** True selects the newest rows, newest first. False selects the oldest rows, oldest first. */
  readonly reversed: boolean;
  readonly limit: number;
}

/**
 * Callback for each booked transfer of an account: receives the location of its packed row, and
 * whether it debits the account. Returning false stops the iteration.
 */
export type RowVisitor = (words: Uint32Array, at: number, isDebit: boolean) => boolean;

/**
 * Finds an account's booked transfers that are in memory and match the bounds. Returns their serial
 * numbers (positions in the in-memory queue of transfers), ignoring those before `first`.
 */
export function dirtyAccountRows(
  state: LedgerState,
  accountId: Uint32Array,
  first: number,
  { from, to, reversed, limit }: RowBounds,
): number[] {
  const serials: number[] = [];
  visitAccountRows(state, accountId, first, (words, at, _isDebit, serial) => {
    const timestamp = readU64(words, at + rowTimestamp);
    if (timestamp < from) return false;
    if (timestamp <= to) serials.push(serial);
    return !reversed || serials.length < limit;
  });
  if (!reversed) serials.reverse();
  return serials.slice(0, limit);
}

/**
 * Visits an account's booked transfers in memory, from the newest back to serial number `first`, or
 * until `visit` returns false. Nothing is copied, because a busy account may have most of them.
 * Returns the booking time of the account's transfer before the last one visited, from which a
 * query can continue on disk.
 */
export function visitAccountRows(
  state: LedgerState,
  accountId: Uint32Array,
  first: number,
  visit: (...row: [...Parameters<RowVisitor>, serial: number]) => boolean,
): bigint {
  const handle = state.accounts.find(accountId, 0);
  if (handle === NO_ACCOUNT) return 0n;
  const { rows } = state.ids;
  let words = state.accounts.pageOf(handle);
  let link = state.accounts.offsetOf(handle) + HotWord.latestTransfer;
  let serial = findRow(rows, first, rowTimestamp, words[link]!, words[link + 1]!);
  while (serial >= 0) {
    words = rows.wordsOf(serial);
    const row = rows.offsetOf(serial);
    const isDebit = debits(words, row, accountId);
    link = row + (isDebit ? TransferRowWord.previousDebit : TransferRowWord.previousCredit);
    if (!visit(words, row, isDebit, serial)) break;
    serial = findRowBefore(rows, first, serial, rowTimestamp, words[link]!, words[link + 1]!);
  }
  return readU64(words, link);
}

/**
 * Whether the booked transfer at offset `row` debits the account, as opposed to crediting it. The
 * account must be one that the transfer changed in this unit. For a cross-unit transfer, that may
 * be the clearing account that stands in for the remote account.
 */
function debits(words: Uint32Array, row: number, accountId: Uint32Array): boolean {
  return clearsDebit(words, row)
    ? !equal(words, row + TransferWord.creditAccountId, accountId, 0)
    : equal(words, row + TransferWord.debitAccountId, accountId, 0);
}
