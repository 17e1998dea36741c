import { BALANCING, hasFlag, isPost, isVoid, RESOLVING } from '../../../ledger/fields.ts';
import {
  RequestedRowWord,
  RowKind,
  TransferRowWord,
  TransferWord,
} from '../../../ledger/layout.ts';
import { isChained, isEarmarked, startedHere } from '../../../ledger/row-kind.ts';
import { toBigInt } from '../../../ledger/u128.ts';
import { resolvesPending, rowKindOf } from '../../core/books/row.ts';
import { addSums, requestedSum } from '../../core/books/sum.ts';
import { concat } from '../../core/words.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { u64Of } from '../file/columns.ts';
import { requestedAt } from '../file/requested-rows.ts';
import { RowReader } from '../read/row-reader.ts';
import { checkedAfter, offsetsOf, type RowChunk, rowName } from './chunk.ts';
import { differ, mustEqual } from './difference.ts';

const TABLE = 'requested_row';
const COUNT_AFTER = `SELECT count(*) FROM ${TABLE} WHERE timestamp > ?`;
const TIMESTAMPS_AFTER = `SELECT timestamp & 0xffffffff, timestamp >> 32 FROM ${TABLE}
  WHERE timestamp > ? ORDER BY timestamp`;
const MAY_DIFFER = BALANCING | RESOLVING;
const ALL = 2n ** 128n - 1n;

/**
 * Verifies the table requested_row, which has the requested amount of each transfer that booked a
 * different one. The transfer rows don't show which ones did, so missing entries show only in the
 * count and sum.
 */
export class RequestedCheck {
  readonly #file: CheckedFile;
  readonly #rows: RowReader;
  #found = 0;
  /**
   * Sum of the checksums of the requested amounts checked so far. It is part of the unit's stored
   * checksum over all rows.
   */
  sum = 0;

  constructor(file: CheckedFile) {
    this.#file = file;
    this.#rows = new RowReader(file);
  }

  check(chunk: RowChunk): void {
    const { rows } = chunk;
    const offsets = offsetsOf(chunk, mayDiffer);
    const time = TransferRowWord.rowTimestamp;
    const timestamps = concat(offsets.map((at) => rows.subarray(at + time, at + time + 2)));
    for (const [i, row] of requestedAt(this.#file, timestamps).entries()) {
      if (row === null) continue;
      this.#found += 1;
      this.sum = addSums(this.sum, requestedSum(row));
      checkAmount(rows, offsets[i]!, toBigInt(row, RequestedRowWord.amount));
    }
  }

  finish(metaCount: number): void {
    const count = this.#file.database.prepare(COUNT_AFTER).pluck();
    const after = checkedAfter(this.#file);
    const rows = this.#file.reading(TABLE, () => count.get(after) as number);
    if (rows !== this.#found) this.#findExtra(after);
    mustEqual(TABLE, 'number of rows', this.#found, rows);
    mustEqual('meta', 'requested_count', rows, metaCount);
  }

  /**
   * Throws for the first stored requested amount that belongs to no eligible transfer row. Call it
   * when the table has more rows than were matched.
   */
  #findExtra(after: bigint): void {
    const all = this.#file.database.prepare(TIMESTAMPS_AFTER).raw();
    const found = this.#file.reading(TABLE, () => all.all(after)) as [number, number][];
    for (const [lo, hi] of found) {
      const timestamp = Uint32Array.of(lo, hi);
      this.#rows.requestedAt(timestamp);
      const [row] = this.#rows.rowsAt(timestamp);
      if (row !== undefined && row !== null && mayDiffer(row, 0)) continue;
      const name = `row ${u64Of(lo, hi)}`;
      differ(TABLE, name, 'no row', 'an amount for no such transfer');
    }
  }
}

/**
 * Whether a stored row may have a separate record of its requested amount, because it is a
 * balancing transfer, post or void, which can book another amount. A cross-unit transfer has
 * several rows. The record belongs to its first in the unit that started it, and for a balancing
 * transfer also to any row with the flag `chained`.
 */
function mayDiffer(rows: Uint32Array, at: number): boolean {
  const kind = rowKindOf(rows, at);
  const isFirst =
    kind === RowKind.both ||
    kind === RowKind.reservation ||
    (kind === RowKind.debitSide && resolvesPending(rows, at)) ||
    (isChained(rows, at) && !resolvesPending(rows, at)) ||
    (startedHere(rows, at) && isEarmarked(rows, at));
  return isFirst && hasFlag(rows, at, MAY_DIFFER);
}

/**
 * Checks a requested amount that differs from the booked one: a balancing transfer must have
 * requested more, a post everything, and a void nothing.
 */
function checkAmount(rows: Uint32Array, at: number, requested: bigint): void {
  const name = `${rowName(rows, at)} amount`;
  const booked = toBigInt(rows, at + TransferWord.amount);
  if (isPost(rows, at)) mustEqual(TABLE, name, ALL, requested);
  else if (isVoid(rows, at)) mustEqual(TABLE, name, 0n, requested);
  else if (requested <= booked) differ(TABLE, name, `more than ${booked}`, requested);
}
