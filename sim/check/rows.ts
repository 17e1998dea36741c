import { TransferWord } from '../../ledger/layout.ts';
import { getWords } from '../../ledger/model/unpack.ts';
import { rowKindOf } from '../../ledger/row-kind.ts';
import { rowTimestampOf } from '../../server/core/reads/row.ts';
import type { CheckedHistory } from './checker.ts';
import { allRowsOf, replicasOf, scanAll, unitNumbers } from './cluster-view.ts';

/**
 * A row of a unit's final books: a transfer, one side of it, or a related event such as an expiry.
 */
export interface BookedRow {
  readonly words: Uint32Array;
  readonly unit: number;
  /**
   * What the row stores, as a `RowKind`: such as a whole transfer, only its debit or credit side,
   * or an expiry.
   */
  readonly kind: number;
  readonly id: bigint;
  /** Estimated time of the booking, in ms from the start of the load. */
  readonly bookedMs: number;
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
    if (replica === undefined) continue;
    for (const words of scanAll(allRowsOf(world, replica))) {
      const bookedMs = timing.bookedMs(unit, rowTimestampOf(words));
      if (bookedMs === null) continue;
      const id = getWords(words, TransferWord.id, 4);
      rows.push({ words, unit, kind: rowKindOf(words), id, bookedMs, rank: 0 });
    }
  }
  rows.sort((a, b) => a.bookedMs - b.bookedMs);
  for (const [rank, row] of rows.entries()) row.rank = rank;
  return rows;
}
