import { findRow, firstRowFrom } from '../ids/row-search.ts';
import {
  PendingState,
  RequestedRowWord,
  TRANSFER_ROW_WORDS,
  TransferFlag,
  TransferRowWord,
  TransferWord,
} from '../layout.ts';
import { isTransfer } from '../row-kind.ts';
import type { LedgerState } from '../state/state.ts';

const { rowTimestamp } = TransferRowWord;

/** Tells the state of a row's transfer, which is `none` unless the transfer is a pending one. */
export function pendingStateOf(state: LedgerState, row: Uint32Array): PendingState {
  const isPending = (row[TransferWord.codeAndFlags]! & (TransferFlag.pending << 16)) !== 0;
  return isPending && isTransfer(row) ? state.ids.stateOf(row, 0) : PendingState.none;
}

/** Copies rows from serial `first` on, within these row timestamps. */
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
 * Returns what was asked for, of a row that the books don't have; null: it was what the row says.
 */
export function dirtyRequested(state: LedgerState, timestamp: bigint): Uint32Array | null {
  const { requested } = state;
  const [lo, hi] = halves(timestamp);
  const serial = findRow(requested, requested.begin, RequestedRowWord.timestamp, lo, hi);
  if (serial < 0) return null;
  const at = requested.offsetOf(serial) + RequestedRowWord.amount;
  return requested.wordsOf(serial).slice(at, at + 4);
}

/** Copies an unfolded row, with its PendingState. */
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
