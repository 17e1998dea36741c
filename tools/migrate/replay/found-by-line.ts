import type { EvenkeelClient, Transfer } from '../../../client/index.ts';
import type { BookRow } from '../book/book.ts';
import { BOOK_LEDGER } from './accounts.ts';

/** Number of concurrent queries when rows are searched for individually. */
const READS_AT_ONCE = 256;
/** Cost of reading one page of the whole ledger, expressed in queries for single rows. */
const READS_A_PAGE = 512;

/**
 * Finds the transfers that the release of 2026-12-22 booked for `rows`, keyed by transaction_id. A
 * row may have several.
 *
 * That release put the row's line number into the upper half of the transfer id. The row may be on
 * another line by now, so its transfers can only be found by their user data.
 */
export async function findByLine(
  clients: readonly EvenkeelClient[],
  rows: readonly BookRow[],
  signal: AbortSignal,
  onProgress: (rows: number) => void,
): Promise<ReadonlyMap<number, readonly Transfer[]>> {
  const found = new Map(rows.map((row) => [row.transactionId, [] as Transfer[]]));
  const take = (transfer: Transfer) => {
    const [line, transactionId] = [transfer.id >> 64n, BigInt.asUintN(64, transfer.id)];
    if (line < 2n || line >= 2n ** 32n || transactionId !== transfer.userData64) return;
    found.get(Number(transactionId))?.push(transfer);
  };
  if (await readAll(clients[0]!, rows.length, signal, take)) return found;

  for (const transfers of found.values()) transfers.length = 0;
  let next = 0;
  const search = async (client: EvenkeelClient): Promise<void> => {
    while (next < rows.length) {
      signal.throwIfAborted();
      const userData64 = BigInt(rows[next]!.transactionId);
      next += 1;
      for await (const transfer of client.queryTransfers({ userData64, ledger: BOOK_LEDGER })) {
        take(transfer);
      }
      onProgress(next);
    }
  };
  const readers = Array.from({ length: READS_AT_ONCE }, (_, i) => clients[i % clients.length]!);
  await Promise.all(readers.map(search));
  return found;
}

/**
 * Passes all transfers of the ledger to `take`. Gives up and returns false once querying each of
 * the `rows` individually would be cheaper.
 */
async function readAll(
  client: EvenkeelClient,
  rows: number,
  signal: AbortSignal,
  take: (transfer: Transfer) => void,
): Promise<boolean> {
  let next: { pageToken?: Uint8Array } = {};
  for (let pages = 0; pages * READS_A_PAGE < rows; pages += 1) {
    signal.throwIfAborted();
    const page = await client.transferPage({ ledger: BOOK_LEDGER, ...next });
    page.rows.forEach(take);
    if (page.nextPageToken === null) return true;
    next = { pageToken: page.nextPageToken };
  }
  return false;
}
