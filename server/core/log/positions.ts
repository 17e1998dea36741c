import type { RecordPosition } from './write-buffer.ts';

/** Words per entry: segment, offset / 8, payload bytes and CRC seed. */
const COLUMNS = 4;
/**
 * Minimum number of compacted entries' slots before the array is shrunk. They must also be at least
 * half of all slots.
 */
const DEAD_SLOTS_MIN = 64;

/**
 * The disk positions of a unit's log entries, at 16 bytes each, for consecutive indexes from
 * `first` on.
 */
export class EntryPositions {
  #words = new Uint32Array(16 * COLUMNS);
  #first = 1;
  /** The slot of the entry at index `#first`. */
  #from = 0;
  /** Number of slots in use, including those of compacted entries. */
  #used = 0;

  get first(): number {
    return this.#first;
  }

  get last(): number {
    return this.#first + this.#used - this.#from - 1;
  }

  push(position: RecordPosition, payloadBytes: number): void {
    const at = this.#used * COLUMNS;
    if (at === this.#words.length) {
      const grown = new Uint32Array(2 * at);
      grown.set(this.#words);
      this.#words = grown;
    }
    this.#used += 1;
    this.move(this.last, position, payloadBytes);
  }

  /** Sets the disk position of an existing entry. */
  move(index: number, position: RecordPosition, payloadBytes: number): void {
    const at = this.#at(index);
    this.#words[at] = position.segment;
    this.#words[at + 1] = position.offset / 8;
    this.#words[at + 2] = payloadBytes;
    this.#words[at + 3] = position.seed;
  }

  /** Forgets all entries after `last`. */
  truncate(last: number): void {
    this.#used = this.#from + last + 1 - this.#first;
  }

  /** Forgets all entries before `first`, which may be beyond the end. */
  startAt(first: number): void {
    if (first > this.last) {
      this.#from = 0;
      this.#used = 0;
    } else {
      this.#from += first - this.#first;
    }
    this.#first = first;
    if (this.#from < DEAD_SLOTS_MIN || this.#from * 2 < this.#used) return;
    this.#words = this.#words.slice(this.#from * COLUMNS);
    this.#used -= this.#from;
    this.#from = 0;
  }

  segment(index: number): number {
    return this.#words[this.#at(index)]!;
  }

  offset(index: number): number {
    return this.#words[this.#at(index) + 1]! * 8;
  }

  payloadBytes(index: number): number {
    return this.#words[this.#at(index) + 2]!;
  }

  seed(index: number): number {
    return this.#words[this.#at(index) + 3]!;
  }

  #at(index: number): number {
    return (this.#from + index - this.#first) * COLUMNS;
  }
}
