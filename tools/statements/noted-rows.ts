import { inChunks } from '../../bank/statements/chunks.ts';
import {
  type BookedTransfer,
  type CallOptions,
  ClientError,
  TransferFlag,
} from '../../client/index.ts';
import { RESOLVING } from '../../ledger/fields.ts';

// Transfers are first read without their notes, and read again only if some may have one. A list
// without notes thus needs neither a newer server nor another unit.

type Range = { readonly from: bigint; readonly to: bigint; readonly notes: true };

/**
 * A post or void inherits the remittance information (note) of its pending transfer, which may be
 * in a shard that is down. After this timeout, transfers are listed without those inherited notes.
 */
const HOLDS_WAIT_MS = 2_000;

/**
 * Yields `rows`, which were read without remittance information (notes), with their notes added.
 * For each chunk that may have any it calls `read`, which must repeat the original query for the
 * given time range and with notes.
 */
export async function* notedRows<Row extends BookedTransfer>(
  rows: AsyncIterable<Row>,
  read: (range: Range, options: CallOptions) => AsyncIterable<BookedTransfer>,
): AsyncGenerator<Row, void, undefined> {
  const keyOf = (row: BookedTransfer) => `${row.id}/${row.timestamp}`;
  let asksForHolds = true;
  for await (const chunk of inChunks(rows)) {
    const isNeeded = chunk.some(({ flags }) => (flags & TransferFlag.noted) !== 0);
    const mask = TransferFlag.noted | (isNeeded || asksForHolds ? RESOLVING : 0);
    const wanted = chunk.filter(({ flags }) => (flags & mask) !== 0);
    const notes = new Map<string, BookedTransfer['note']>();
    if (wanted.length > 0) {
      const times = wanted.map((row) => row.bookedTimestamp).sort((a, b) => Number(a - b));
      const range = { from: times[0]!, to: times.at(-1)!, notes: true } as const;
      try {
        for await (const row of read(range, isNeeded ? {} : { timeoutMs: HOLDS_WAIT_MS }))
          if (row.note !== undefined) notes.set(keyOf(row), row.note);
      } catch (error) {
        if (isNeeded || !(error instanceof ClientError)) throw error;
        asksForHolds = false;
        console.error(
          "warning: not all units answer, so posts and voids are shown without their holds' notes",
        );
      }
    }
    for (const row of chunk) {
      const note = notes.get(keyOf(row));
      yield note === undefined ? row : { ...row, note };
    }
  }
}
