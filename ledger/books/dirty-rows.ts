import { isPending } from '../fields.ts';
import { findRow, firstRowFrom } from '../ids/row-search.ts';
import { PendingState, RequestedRowWord, TRANSFER_ROW_WORDS, TransferRowWord } from '../layout.ts';
import { isTransfer } from '../row-kind.ts';
import type { LedgerState } from '../state/state.ts';

const { rowTimestamp } = TransferRowWord;

/**
 * Returns whether a booked pending transfer is now still pending, posted, voided or expired.
 * Returns `none` for any other row.
 */
export function pendingStateOf(state: LedgerState, row: Uint32Array): PendingState {
  return isPending(row) && isTransfer(row) ? state.ids.stateOf(row, 0) : PendingState.none;
}

/**
 * Returns copies of at most `limit` booked transfers in memory with booking times from `from` to
 * `to` inclusive. `first` is the serial number (position in the in-memory queue) before which
 * transfers are ignored.
 */
export function dirtyRows(
  state: LedgerState,
  first: number,
  from: bigint,
  to: bigint,
  reversed: boolean,
  limit: number,
): Uint32Array[] {
  const begin = serialFrom(state, first, from);
  const end = serialFrom(state, first, to + 1n);
  const found: Uint32Array[] = [];
  for (let step = 0; step < Math.min(end - begin, limit); step += 1) {
    found.push(copyRow(state, reversed ? end - 1 - step : begin + step));
  }
  return found;
}

/**
 * Returns the amount that the client requested for the transfer booked at `timestamp`, if the
 * transfer is not yet written to SQLite. Returns null if that amount equals the booked amount.
 */
export function dirtyRequested(state: LedgerState, timestamp: bigint): Uint32Array | null {
  const { requested } = state;
  const [lo, hi] = halves(timestamp);
  const serial = findRow(requested, requested.begin, RequestedRowWord.timestamp, lo, hi);
  if (serial < 0) return null;
  const at = requested.offsetOf(serial) + RequestedRowWord.amount;
  return requested.wordsOf(serial).slice(at, at + 4);
}

/**
 * Returns a copy of the booked transfer with this serial number in the in-memory queue. For a
 * pending transfer, fills in whether it has since been posted, voided or expired.
 */
export function copyRow(state: LedgerState, serial: number): Uint32Array {
  const { rows } = state.ids;
  const at = rows.offsetOf(serial);
  const row = rows.wordsOf(serial).slice(at, at + TRANSFER_ROW_WORDS);
  row[TransferRowWord.pendingState] = pendingStateOf(state, row);
  return row;
}

function serialFrom(state: LedgerState, first: number, timestamp: bigint): number {
  const [lo, hi] = halves(timestamp);
  return firstRowFrom(state.ids.rows, first, rowTimestamp, lo, hi);
}

function halves(timestamp: bigint): [lo: number, hi: number] {
  return [Number(timestamp & 0xffff_ffffn), Number(timestamp >> 32n)];
}
