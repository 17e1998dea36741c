import {
  RECORD_WORDS,
  RowKind,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
  TransferWord,
} from '../../../ledger/layout.ts';
import { isChained } from '../../../ledger/row-kind.ts';
import { rowKindOf } from '../../core/books/row.ts';
import { addSums, transfersSum } from '../../core/books/sum.ts';
import { TIMESTAMP_MAX } from '../../core/reads/source.ts';
import { u64At } from '../../core/words.ts';
import { BaseReader } from '../file/base.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { BLOCK_ROWS_MAX } from '../file/row-block.ts';
import { StoredRows } from '../read/stored-rows.ts';
import { differ } from './difference.ts';

/**
 * Number of transfer rows verified at a time, few enough to stay in the processor's cache while
 * each check reads them.
 */
const CHUNK_ROWS = 4_096;

/**
 * Returns the booking time after which transfers are verified: that of the last archived one. If
 * nothing is archived, it is the lowest 64-bit integer, so that a row with an impossible timestamp
 * is found too.
 */
export function checkedAfter(file: CheckedFile): bigint {
  return new BaseReader(file.database).base?.horizon.row ?? -(2n ** 63n);
}

/** A batch of consecutive transfer rows to verify, in timestamp order. */
export interface RowChunk {
  /** The packed transfer rows, valid until the next chunk is read. */
  readonly rows: Uint32Array;
  /**
   * Sum of the transfers' CRC-32s, which is their share of the unit's stored checksum over all
   * rows.
   */
  readonly sum: number;
  /**
   * Maps the offset in `rows` of each post or void to the pending transfer that it resolves. The
   * check of pending states fills it, and the replay of balances reads it.
   */
  readonly resolves: Map<number, Uint32Array>;
}

/**
 * Yields the unarchived transfers in chunks, oldest first, after the checks that need only the row
 * itself.
 */
export function* rowChunks(file: CheckedFile): Generator<RowChunk> {
  const stored = new StoredRows(file);
  const all = new Uint32Array((CHUNK_ROWS + BLOCK_ROWS_MAX) * TRANSFER_ROW_WORDS);
  for (let after = checkedAfter(file); after < TIMESTAMP_MAX;) {
    let [end, sum] = [0, 0];
    file.reading('transfer_row', () => {
      for (const [key, , block] of stored.valuesAfter(after)) {
        // Only the block in which the archive base ends has rows to skip.
        const begin = end === 0 ? block.countBefore(after + 1n) : 0;
        block.copyRows(begin, block.count - begin, all, end);
        const from = end;
        end += (block.count - begin) * TRANSFER_ROW_WORDS;
        sum = addSums(sum, begin === 0 ? block.crcSum : transfersSum(all.subarray(from, end)));
        after = key;
        if (end >= CHUNK_ROWS * TRANSFER_ROW_WORDS) return;
      }
    });
    if (end === 0) return;
    const rows = all.subarray(0, end);
    for (let at = 0; at < end; at += TRANSFER_ROW_WORDS) checkRow(rows, at);
    yield { rows, sum, resolves: new Map() };
  }
}

/**
 * Checks that a stored transfer's `timestamp` equals its time of booking in this unit. That must
 * hold for transfers within the unit and for reservations of outgoing amounts, except those of
 * linked chains that span units; other rows are skipped.
 */
function checkRow(rows: Uint32Array, at: number): void {
  const kind = rowKindOf(rows, at);
  if ((kind !== RowKind.both && kind !== RowKind.reservation) || isChained(rows, at)) return;
  const own = at + TransferWord.timestamp;
  const key = at + TransferRowWord.rowTimestamp;
  if (rows[own] === rows[key] && rows[own + 1] === rows[key + 1]) return;
  const name = `${rowName(rows, at)} timestamp`;
  differ('transfer_row', name, u64At(rows, own), u64At(rows, key));
}

export function rowName(rows: Uint32Array, at: number): string {
  return `row ${BigInt.asIntN(64, u64At(rows, at + TransferRowWord.rowTimestamp))}`;
}

/** Returns the word offsets of the chunk's rows for which `wanted` is true. */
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

export function recordAt(rows: Uint32Array, at: number): Uint32Array {
  return rows.subarray(at, at + RECORD_WORDS);
}
