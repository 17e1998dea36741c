import {
  Leg,
  RECORD_WORDS,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
  TransferWord,
} from '../../../ledger/layout.ts';
import { isChained } from '../../../ledger/leg.ts';
import { legOf } from '../../core/books/row.ts';
import { u64At } from '../../core/words.ts';
import { BaseReader } from '../file/base.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { StoredRows, TIMESTAMP_MAX } from '../read/stored-rows.ts';
import { differ } from './difference.ts';

/** Chunks are this long so that their ids, in order, meet each page of the id table once. */
const CHUNK_ROWS = 65_536;

/**
 * Gives the timestamp after which rows are checked. Without a base that is below every integer key, so
 * that a row with an impossible timestamp is found too.
 */
export function checkedAfter(file: CheckedFile): bigint {
  return new BaseReader(file.database).base?.horizon.row ?? -(2n ** 63n);
}

/** A run of transfer rows in the order of their timestamps. */
export interface RowChunk {
  readonly rows: Uint32Array;
  /**
   * Maps the offset of a post or a void in `rows` to the row of the pending transfer that it
   * resolves.
   */
  readonly resolves: Map<number, Uint32Array>;
}

/** Yields the transfer rows after the base in time order, after checking each by itself. */
export function* rowChunks(file: CheckedFile): Generator<RowChunk> {
  const stored = new StoredRows(file);
  for (let from = checkedAfter(file) + 1n; ; ) {
    const rows = stored.within({ from, to: TIMESTAMP_MAX, limit: CHUNK_ROWS });
    if (rows.length === 0) return;
    for (let at = 0; at < rows.length; at += TRANSFER_ROW_WORDS) checkRow(rows, at);
    yield { rows, resolves: new Map() };
    const last = u64At(rows, rows.length - TRANSFER_ROW_WORDS + TransferRowWord.rowTimestamp);
    from = BigInt.asIntN(64, last) + 1n;
  }
}

/**
 * Names of rows are made only for a difference, for making one costs more than checking the row.
 */
function checkRow(rows: Uint32Array, at: number): void {
  const leg = legOf(rows, at);
  if ((leg !== Leg.both && leg !== Leg.hold) || isChained(rows, at)) return;
  const own = at + TransferWord.timestamp;
  const key = at + TransferRowWord.rowTimestamp;
  if (rows[own] === rows[key] && rows[own + 1] === rows[key + 1]) return;
  const name = `${rowName(rows, at)} timestamp`;
  differ('transfer_row', name, u64At(rows, own), u64At(rows, key));
}

export function rowName(rows: Uint32Array, at: number): string {
  return `row ${BigInt.asIntN(64, u64At(rows, at + TransferRowWord.rowTimestamp))}`;
}

/** Gives the offsets of the rows for which `wanted` is true. */
export function offsetsOf(
  { rows }: RowChunk,
  wanted: (rows: Uint32Array, at: number) => boolean,
): number[] {
  const offsets: number[] = [];
  for (let at = 0; at < rows.length; at += TRANSFER_ROW_WORDS) {
    if (wanted(rows, at)) offsets.push(at);
  }
  return offsets;
}

export function recordOf(rows: Uint32Array, at: number): Uint32Array {
  return rows.subarray(at, at + RECORD_WORDS);
}
