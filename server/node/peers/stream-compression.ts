import { SnapshotTable } from '../../core/books/snapshot.ts';
import type { PeerMessage } from '../../core/peers/messages.ts';

/**
 * Minimum size of a message to compress. Shorter ones save too little to justify an LZ4 call and a
 * frame of their own.
 */
const COMPRESSED_BYTES_MIN = 1 << 10;
/**
 * Queueing delay from which the network link counts as the bottleneck, which turns compression on.
 */
const BACKED_UP_MS = 100;
/**
 * How long compression stays on after the link was last backed up. Without this hysteresis, it
 * would drain the queue and so turn itself off.
 */
const HOLD_MS = 30_000;

/**
 * Decides which messages of a peer stream to compress. LZ4 costs at least as much CPU as it saves
 * in TLS and the kernel, so it pays only if bandwidth is short, or for a snapshot's rows.
 */
export class StreamCompression {
  #untilMs = Number.NEGATIVE_INFINITY;

  /**
   * Reports how long bytes waited, or will wait, for the network link. A long wait turns
   * compression on.
   */
  recordWait(waitMs: number, nowMs: number): void {
    if (waitMs >= BACKED_UP_MS) this.#untilMs = nowMs + HOLD_MS;
  }

  /**
   * Whether to compress this message. A snapshot's table rows shrink to a fraction, so they qualify
   * even on a fast link, unlike its already packed blocks.
   */
  shouldCompress(message: PeerMessage, bytes: number, nowMs: number): boolean {
    const isRows = message.type === 'copy' && message.table < SnapshotTable.transferBlocks;
    return bytes >= COMPRESSED_BYTES_MIN && (isRows || nowMs < this.#untilMs);
  }
}
