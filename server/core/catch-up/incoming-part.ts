import { crc32 } from 'node:zlib';
import { SNAPSHOT_ROW_WORDS } from '../books/snapshot.ts';
import type { SnapshotMessage } from '../peers/messages.ts';
import type { SentState } from './state-text.ts';

/**
 * One part of a copy: rows that never change, or everything that is still missing. Chunks are taken
 * in their order only, and each is checked with all before it.
 */
export class IncomingPart {
  readonly id: number;
  /** The request for this part is kept, so that it can be repeated. */
  asked: SnapshotMessage | null = null;
  opened: SentState | null = null;
  #expected = 0;
  #added = 0;
  #waiting: SnapshotMessage[] = [];
  #isAdding = false;
  /** The number of chunks is null until the sender tells it. */
  #total: number | null = null;
  #crc = 0;

  constructor(id: number) {
    this.id = id;
  }

  /** The number of the next chunk to come. */
  get expected(): number {
    return this.#expected;
  }

  /** Chunks below this number are in the new books. */
  get added(): number {
    return this.#added;
  }

  /** True once the sender has told how many chunks there are. */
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
   * A chunk that comes twice, or after a lost one, is ignored; the missing ones are asked for
   * again.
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

  /** The sender says here that all chunks were sent. */
  end({ sequence, crc }: SnapshotMessage): 'taken' | 'ignored' | 'damaged' {
    if (sequence !== this.#expected || this.isAllSent) return 'ignored';
    if (crc !== this.#crc) return 'damaged';
    this.#total = sequence;
    return 'taken';
  }

  /** The next chunk for the new books; undefined if none waits, or one is still being added. */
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
