import type { Disk } from '../disk.ts';
import { DISK_ROOM_MS } from '../limits.ts';
import type { LogLine } from '../log-line.ts';

/**
 * Watches the free space of the disk. With less than the reserve this server gives leadership away
 * if it can and proposes nothing. With less than half of it the server takes no entries either, so
 * that the rest stays for votes, marks and the books of what is applied. Checking once a second is
 * enough, since a second's entries are far smaller than the reserve.
 */
export class DiskRoom {
  readonly #disk: Pick<Disk, 'freeBytes'>;
  readonly #reserveBytes: number;
  readonly #log: LogLine;
  #dueMs = Number.NEGATIVE_INFINITY;
  #freeBytes = Number.POSITIVE_INFINITY;
  #isLow = false;

  constructor(disk: Pick<Disk, 'freeBytes'>, reserveBytes: number, log: LogLine) {
    this.#disk = disk;
    this.#reserveBytes = reserveBytes;
    this.#log = log;
  }

  /** Call this every step. The result says whether `isLow` has changed. */
  step(nowMs: number): boolean {
    if (nowMs < this.#dueMs) return false;
    this.#dueMs = nowMs + DISK_ROOM_MS;
    const freeBytes = this.#disk.freeBytes();
    this.#freeBytes = freeBytes;
    const reserveBytes = this.#reserveBytes;
    // Free space must exceed the reserve by a quarter before the disk counts as well again, or
    // leadership would go to and fro.
    const isLow = freeBytes < reserveBytes * (this.#isLow ? 1.25 : 1);
    if (isLow === this.#isLow) return false;
    this.#isLow = isLow;
    if (isLow) {
      const text = `the disk is full: ${freeBytes} bytes free, the reserve is ${reserveBytes}; this server leads no unit and books nothing until you free some space`;
      this.#log('error', text, { freeBytes, reserveBytes });
    } else {
      this.#log('info', 'the disk has free space again', { freeBytes, reserveBytes });
    }
    return true;
  }

  get isLow(): boolean {
    return this.#isLow;
  }

  /** So much is free beyond the reserve. */
  get spareBytes(): number {
    return this.#freeBytes - this.#reserveBytes;
  }

  get isSpent(): boolean {
    return this.#freeBytes < this.#reserveBytes / 2;
  }
}
