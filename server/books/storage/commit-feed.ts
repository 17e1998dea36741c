import { MessageChannel, type MessagePort } from 'node:worker_threads';
import type { BookedAfter } from '../../../ledger/audit/merge.ts';
import { TRANSFER_ROW_WORDS } from '../../../ledger/layout.ts';
import type { WriteBatch } from '../../../ledger/write-batch.ts';
import { freeRows } from './shared-rows.ts';

// The storage thread gives the rows that it has committed to the audit thread (shared-rows.ts). Any
// commit may be left out, for the books have it too. So nobody ever waits for the audit thread.

/** This much may be on its way to the audit thread or wait there, of all units together. */
const FEED_BYTES_MAX = 80 << 20;
/** Fewer rows are read back from the books for less than it costs to hand them on. */
export const FEED_ROWS_MIN = 256;

/** Each of the two threads has one end of the feed. */
export interface FeedEnd {
  readonly port: MessagePort;
  /** The one number, which both ends share, tells how many more bytes may be handed on. */
  readonly freeBytes: Int32Array;
}

/** A commit has added all this to the books of a unit, with at least one row of a transfer. */
export interface Commit extends BookedAfter {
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

/** The fold must be committed. The result is true if its rows and events are the receiver's now. */
export function handOn({ port, freeBytes }: FeedEnd, batch: WriteBatch): boolean {
  const { unit, transfers: rows, requested, events } = batch;
  if (rows.length < FEED_ROWS_MIN * TRANSFER_ROW_WORDS) return false;
  const bytes = rows.buffer.byteLength + requested.byteLength + events.buffer.byteLength;
  if (bytes > Atomics.load(freeBytes, 0)) return false;
  Atomics.sub(freeBytes, 0, bytes);
  port.postMessage({ unit, bytes, rows, requested, events } satisfies Commit);
  return true;
}

/** The receiver calls this once for each commit, and must not read its rows afterwards. */
export function release({ freeBytes }: FeedEnd, { rows, events, bytes }: Commit): void {
  freeRows(rows);
  freeRows(events);
  Atomics.add(freeBytes, 0, bytes);
}
