import { crc32 } from 'node:zlib';
import { SNAPSHOT_ROW_WORDS } from '../books/snapshot.ts';
import type { SnapshotMessage } from '../peers/messages.ts';
import type { SnapshotHandshake } from './state-text.ts';

/**
 * Receives the chunks of one part of a snapshot: a batch of immutable rows, or the final part with
 * everything else. Chunks are accepted only in order, and verified by a running CRC.
 */
export class IncomingPart {
  readonly id: number;
  /** The request that opened this part, kept for resending. */
  request: SnapshotMessage | null = null;
  opened: SnapshotHandshake | null = null;
  #expected = 0;
  #added = 0;
  #waiting: SnapshotMessage[] = [];
  #isAdding = false;
  /** Total number of chunks, or null until the sender reports it. */
  #total: number | null = null;
  #crc = 0;

  constructor(id: number) {
    this.id = id;
  }

  /** Sequence number of the next chunk to receive. */
  get expected(): number {
    return this.#expected;
  }

  /** Number of chunks that have been added to the new books. */
  get added(): number {
    return this.#added;
  }

  /** Whether the sender has reported the total number of chunks. */
  get isAllSent(): boolean {
    return this.#total !== null;
  }

  get isComplete(): boolean {
    return !this.#isAdding && this.#added === this.#total;
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  get isIdle(): boolean {
    return !this.hasWaiting && !this.#isAdding;
  }

  /**
   * Verifies and queues a chunk. Duplicates and chunks after a gap are ignored; the missing ones
   * are requested again later.
   */
  take(message: SnapshotMessage): 'taken' | 'ignored' | 'damaged' {
    if (message.sequence !== this.#expected) return 'ignored';
    const { table, body } = message;
    const rowBytes = (SNAPSHOT_ROW_WORDS[table] ?? 0) * 4;
    const crc = crc32(body, this.#crc);
    if (crc !== message.crc || rowBytes === 0 || body.byteLength % rowBytes !== 0) return 'damaged';
    this.#crc = crc;
    this.#expected += 1;
    this.#waiting.push(message);
    return 'taken';
  }

  /** Handles the sender's `end` message, which has the number of chunks and their CRC. */
  end({ sequence, crc }: SnapshotMessage): 'taken' | 'ignored' | 'damaged' {
    if (sequence !== this.#expected || this.isAllSent) return 'ignored';
    if (crc !== this.#crc) return 'damaged';
    this.#total = sequence;
    return 'taken';
  }

  /**
   * Dequeues the next chunk for the new books. Returns undefined if none is queued, or one is still
   * being added.
   */
  startAdding(): SnapshotMessage | undefined {
    if (this.#isAdding) return undefined;
    const message = this.#waiting.shift();
    this.#isAdding = message !== undefined;
    return message;
  }

  finishAdding(): void {
    this.#isAdding = false;
    this.#added += 1;
  }
}
