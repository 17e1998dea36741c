import type { Disk, DiskDone } from '../disk.ts';
import { segmentName } from './format.ts';
import type { LogSegments } from './segments.ts';

/**
 * Deletes dead segment files one at a time, oldest first, so that a crash leaves no gap in the log.
 */
export class SegmentRemover {
  readonly #disk: Disk;
  readonly #segments: LogSegments;
  readonly #failed: (error: Error) => void;
  /** Names of the files that wait for deletion. */
  #queue: string[];
  #busy = false;

  /**
   * `leftOver` lists segment files that are not part of the log. They are deleted with the first
   * call of `remove`.
   */
  constructor(
    disk: Disk,
    segments: LogSegments,
    leftOver: readonly number[],
    failed: (error: Error) => void,
  ) {
    this.#disk = disk;
    this.#segments = segments;
    this.#queue = leftOver.map(segmentName);
    this.#failed = failed;
  }

  /** Whether the files of this segment and all earlier ones are gone. */
  hasRemoved(segment: number): boolean {
    if (segment === 0) return true;
    return this.#segments.oldest > segment && !this.#busy && this.#queue.length === 0;
  }

  /**
   * Deletes segments, which must be the oldest. The records that made them dead must already be
   * durable.
   */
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
