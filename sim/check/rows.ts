import { TransferRowWord, TransferWord } from '../../ledger/layout.ts';
import { getWords } from '../../ledger/model/unpack.ts';
import { rowKindOf } from '../../ledger/row-kind.ts';
import type { CheckedHistory } from './checker.ts';
import { allRowsOf, replicasOf, unitNumbers } from './cluster-view.ts';

const PAGE_ROWS = 20_000;
const LAST_TIMESTAMP = (1n << 63n) - 1n;

/**
 * A row of a unit's final books: a transfer, one side of it, or a related event such as an expiry.
 */
export interface BookedRow {
  readonly words: Uint32Array;
  readonly unit: number;
  /** A `RowKind`. */
  readonly leg: number;
  readonly id: bigint;
  /** Estimated time of the booking, in ms from the start of the load. */
  readonly hintMs: number;
  /** Position among the rows of all units, sorted by estimated booking time. */
  rank: number;
}

/**
 * Reads all rows booked since the load began, from one replica of each unit, sorted by estimated
 * booking time. Rows of one unit keep their order.
 */
export function bookedRowsOf({ world, timing }: CheckedHistory): BookedRow[] {
  const rows: BookedRow[] = [];
  for (const unit of unitNumbers(world)) {
    const [replica] = replicasOf(world, unit);
    const books = replica && allRowsOf(world, replica);
    const query = {
      source: { kind: 'all' },
      toTimestamp: LAST_TIMESTAMP,
      reversed: false,
    } as const;
    let fromTimestamp = 0n;
    for (let count = PAGE_ROWS; count === PAGE_ROWS; ) {
      const page = books?.scan({ ...query, fromTimestamp, limit: PAGE_ROWS }) ?? [];
      for (const words of page) {
        const timestamp = rowTimestampOf(words);
        fromTimestamp = timestamp + 1n;
        const hintMs = timing.bookedMs(unit, timestamp);
        if (hintMs === null) continue;
        const id = getWords(words, TransferWord.id, 4);
        rows.push({ words, unit, leg: rowKindOf(words), id, hintMs, rank: 0 });
      }
      count = page.length;
    }
  }
  rows.sort((a, b) => a.hintMs - b.hintMs);
  for (const [rank, row] of rows.entries()) row.rank = rank;
  return rows;
}

export function rowTimestampOf(words: Uint32Array): bigint {
  return getWords(words, TransferRowWord.rowTimestamp, 2);
}
