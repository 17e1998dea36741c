import type { Disk } from '../disk.ts';
import { DISK_CHECK_MS } from '../limits.ts';
import type { LogLine } from '../log-line.ts';

/**
 * Monitors the disk's free space. Below the reserve (`isLow`), the server gives up leadership if it
 * can, and proposes nothing. Below half of it (`isSpent`), it accepts no entries either, which
 * leaves space for votes, log metadata and writing applied entries to SQLite. One check per second
 * suffices, because a second's entries are far smaller than the reserve.
 */
export class DiskMonitor {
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

  /**
   * Checks the free disk space if a check is due, and returns whether `isLow` has changed. Call it
   * periodically.
   */
  step(nowMs: number): boolean {
    if (nowMs < this.#dueMs) return false;
    this.#dueMs = nowMs + DISK_CHECK_MS;
    const freeBytes = this.#disk.freeBytes();
    this.#freeBytes = freeBytes;
    const reserveBytes = this.#reserveBytes;
    // Hysteresis: free space must exceed the reserve by a quarter before the disk counts as healthy
    // again, or leadership would flap.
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

  /**
   * Free disk space beyond the configured minimum (the reserve). Negative if less than that is
   * free.
   */
  get spareBytes(): number {
    return this.#freeBytes - this.#reserveBytes;
  }

  get isSpent(): boolean {
    return this.#freeBytes < this.#reserveBytes / 2;
  }
}
