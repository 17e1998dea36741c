import type { Disk, DiskDone } from '../disk.ts';
import { segmentName } from './format.ts';
import type { Segments } from './segments.ts';

/**
 * Segments that nobody needs are removed one after the other, oldest first, so that a crash leaves
 * no gap.
 */
export class SegmentRemover {
  readonly #disk: Disk;
  readonly #segments: Segments;
  readonly #failed: (error: Error) => void;
  /** Names of files that are being removed, or wait for it. */
  #queue: string[];
  #busy = false;

  /** `leftOver` files are no part of the log. They are removed with the first call of `remove`. */
  constructor(
    disk: Disk,
    segments: Segments,
    leftOver: readonly number[],
    failed: (error: Error) => void,
  ) {
    this.#disk = disk;
    this.#segments = segments;
    this.#queue = leftOver.map(segmentName);
    this.#failed = failed;
  }

  /** True if no file is left of this segment or an earlier one. */
  hasRemoved(segment: number): boolean {
    if (segment === 0) return true;
    return this.#segments.oldest > segment && !this.#busy && this.#queue.length === 0;
  }

  /** The caller passes the oldest segments, once everything that made them dead is durable. */
  remove(numbers: readonly number[]): void {
    for (const number of numbers) {
      this.#segments.drop(number);
      this.#queue.push(segmentName(number));
    }
    if (!this.#busy) this.#next();
  }

  #next(): void {
    const name = this.#queue.shift();
    this.#busy = name !== undefined;
    if (name === undefined) return;
    const removed: DiskDone = (error) => {
      if (error !== null) this.#failed(error);
      else this.#next();
    };
    this.#disk.remove(name, removed);
  }
}
