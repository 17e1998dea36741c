import { SnapshotTable } from '../../core/books/snapshot.ts';
import type { PeerMessage } from '../../core/peers/messages.ts';

/** Shorter messages save too little for a call of lz4 and a frame of their own. */
const COMPRESSED_BYTES_MIN = 1 << 10;
/** A line is the bottleneck if bytes wait this long for it. */
const BACKED_UP_MS = 100;
/** Compression empties the queue that called for it, so it goes on for this long afterwards. */
const HOLD_MS = 30_000;

/**
 * Decides which messages of a lane are worth compressing. lz4 takes as much CPU as it saves in TLS
 * and the kernel, or more, so it pays only where the line is short of room.
 */
export class LaneCompression {
  #untilMs = Number.NEGATIVE_INFINITY;

  /** The lane tells how long bytes had to wait for the line, or will have to. */
  waited(waitMs: number, nowMs: number): void {
    if (waitMs >= BACKED_UP_MS) this.#untilMs = nowMs + HOLD_MS;
  }

  /** Whole rows of a snapshot shrink to a fraction, but its stored blocks are packed already. */
  pays(message: PeerMessage, bytes: number, nowMs: number): boolean {
    const isRows = message.type === 'copy' && message.table < SnapshotTable.transferBlocks;
    return bytes >= COMPRESSED_BYTES_MIN && (isRows || nowMs < this.#untilMs);
  }
}
