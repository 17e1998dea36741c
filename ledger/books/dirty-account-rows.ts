import { NO_ACCOUNT } from '../handle.ts';
import { findRow, findRowBefore } from '../ids/row-search.ts';
import { TransferRowWord, TransferWord } from '../layout.ts';
import { clearsDebit } from '../row-kind.ts';
import { HotWord } from '../state/account-store.ts';
import type { LedgerState } from '../state/state.ts';
import { equal } from '../u128.ts';
import { readU64 } from '../words.ts';

const { rowTimestamp } = TransferRowWord;

/** A query over transfer rows: an inclusive range of row timestamps, a direction and a limit. */
export interface RowBounds {
  readonly from: bigint;
  readonly to: bigint;
  /** True selects the newest rows, newest first. False selects the oldest rows, oldest first. */
  readonly reversed: boolean;
  readonly limit: number;
}

/**
 * Callback that receives a packed row's location, and whether the row debits the account. Returning
 * false stops the iteration.
 */
export type RowVisitor = (words: Uint32Array, at: number, isDebit: boolean) => boolean;

/**
 * Returns the serial numbers of an account's in-memory transfer rows that match the bounds,
 * ignoring rows before serial `first`.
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
 * Visits an account's in-memory transfer rows from the newest back to serial `first`, or until
 * `visit` returns false. Nothing is copied, because a busy account may have most of the dirty rows.
 * Returns the link (timestamp of the account's previous row) of the last row visited.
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
 * Whether the row debits the account, which must be one of the row's 2 accounts or its clearing
 * account.
 */
function debits(words: Uint32Array, row: number, accountId: Uint32Array): boolean {
  return clearsDebit(words, row)
    ? !equal(words, row + TransferWord.creditAccountId, accountId, 0)
    : equal(words, row + TransferWord.debitAccountId, accountId, 0);
}
