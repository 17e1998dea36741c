import { isPending } from '../fields.ts';
import { findRow, firstRowFrom } from '../ids/row-search.ts';
import { PendingState, RequestedRowWord, TRANSFER_ROW_WORDS, TransferRowWord } from '../layout.ts';
import { isTransfer } from '../row-kind.ts';
import type { LedgerState } from '../state/state.ts';

const { rowTimestamp } = TransferRowWord;

/**
 * Returns the current `PendingState` of a row's transfer, or `none` if it was not created as a
 * pending transfer.
 */
export function pendingStateOf(state: LedgerState, row: Uint32Array): PendingState {
  return isPending(row) && isTransfer(row) ? state.ids.stateOf(row, 0) : PendingState.none;
}

/**
 * Returns copies of at most `limit` in-memory transfer rows with timestamps from `from` to `to`
 * inclusive, ignoring rows before serial `first`.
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
 * Returns the requested amount of a transfer row that is not yet written back, or null if it equals
 * the booked amount.
 */
export function dirtyRequested(state: LedgerState, timestamp: bigint): Uint32Array | null {
  const { requested } = state;
  const [lo, hi] = halves(timestamp);
  const serial = findRow(requested, requested.begin, RequestedRowWord.timestamp, lo, hi);
  if (serial < 0) return null;
  const at = requested.offsetOf(serial) + RequestedRowWord.amount;
  return requested.wordsOf(serial).slice(at, at + 4);
}

/** Returns a copy of an in-memory transfer row, with its current `PendingState` filled in. */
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
