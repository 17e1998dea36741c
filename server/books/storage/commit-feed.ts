import { MessageChannel, type MessagePort } from 'node:worker_threads';
import type { BookedAfter } from '../../../ledger/audit/merge.ts';
import { TRANSFER_ROW_WORDS } from '../../../ledger/layout.ts';
import type { WriteBatch } from '../../../ledger/write-batch.ts';
import { freeRows } from './shared-rows.ts';

// The commit feed passes committed rows from the storage thread to the audit thread, in shared
// memory (shared-rows.ts). Any commit may be skipped, because the audit thread can read it from the
// file. So nothing ever waits for the audit thread.

/**
 * Maximum bytes of committed rows, over all units, that the audit thread has been sent and has not
 * yet released.
 */
const FEED_BYTES_MAX = 80 << 20;
/**
 * Minimum number of transfer rows for which a commit is passed to the audit thread. Fewer are
 * cheaper to read back from SQLite.
 */
export const FEED_ROWS_MIN = 256;

/**
 * One end of the channel that passes committed rows from the storage thread to the audit thread.
 */
export interface FeedEnd {
  readonly port: MessagePort;
  /**
   * A counter shared by both threads: the number of bytes that may still be sent (flow-control
   * credit).
   */
  readonly freeBytes: Int32Array;
}

/**
 * The rows that one commit added to a unit, as sent to the audit thread. It has at least 1 transfer
 * row.
 */
export interface FeedCommit extends BookedAfter {
  readonly unit: number;
  readonly bytes: number;
}

export function openFeed(bytesMax = FEED_BYTES_MAX): {
  readonly sender: FeedEnd;
  readonly receiver: FeedEnd;
} {
  const { port1, port2 } = new MessageChannel();
  const freeBytes = new Int32Array(new SharedArrayBuffer(4)).fill(bytesMax);
  return { sender: { port: port1, freeBytes }, receiver: { port: port2, freeBytes } };
}

/**
 * Offers the changes of one SQLite commit to the thread that builds the audit log. Returns true if
 * they were sent, and the receiver then owns the buffers of transfers and events. Returns false if
 * the batch is too small or the receiver is too far behind.
 */
export function sendCommit({ port, freeBytes }: FeedEnd, batch: WriteBatch): boolean {
  const { unit, transfers: rows, requested, events } = batch;
  if (rows.length < FEED_ROWS_MIN * TRANSFER_ROW_WORDS) return false;
  const bytes = rows.buffer.byteLength + requested.byteLength + events.buffer.byteLength;
  if (bytes > Atomics.load(freeBytes, 0)) return false;
  Atomics.sub(freeBytes, 0, bytes);
  port.postMessage({ unit, bytes, rows, requested, events } satisfies FeedCommit);
  return true;
}

/**
 * Frees a commit's shared memory, and returns its bytes to the feed's budget. The receiver calls it
 * once per commit, and must not read the rows afterwards.
 */
export function releaseCommit({ freeBytes }: FeedEnd, { rows, events, bytes }: FeedCommit): void {
  freeRows(rows);
  freeRows(events);
  Atomics.add(freeBytes, 0, bytes);
}
