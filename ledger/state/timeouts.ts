import { IdIndex, NONE } from '../ids/index.ts';
import { invariant } from '../invariant.ts';
import { EXPIRE_ITEM_WORDS } from '../layout.ts';
import { readU64, WordBuffer } from '../words.ts';

const PAGE_SHIFT = 10;
const PAGE_ROWS = 1 << PAGE_SHIFT;
const PAGE_MASK = PAGE_ROWS - 1;
/**
 * Size in words of a pending transfer's expiry timer: the transfer's booking time and 2 zero words
 * (its key), the deadline (u64), its position in the heap, and a spare word.
 */
const ROW_WORDS = 8;
const RowWord = { timestamp: 0, deadline: 4, position: 6 } as const;

/**
 * The expiry timers of pending transfers: a binary min-heap by deadline and timestamp, plus a hash
 * index, so that a resolved transfer's timer is removed at once. Stored in pages, so that growth
 * copies nothing.
 */
export class Timeouts {
  readonly #index: IdIndex;
  readonly #pages: Uint32Array[] = [];
  readonly #heapPages: Uint32Array[] = [];
  readonly #free = new WordBuffer();
  readonly #key = new Uint32Array(4);
  /**
   * Expiry timers that are paused until an in-flight cross-unit transfer on an account finishes, by
   * that account's index.
   */
  readonly #paused = new Map<number, Parameters<Timeouts['add']>[]>();
  #used = 0;
  #count = 0;

  constructor(hashSeed: number) {
    this.#index = new IdIndex(hashSeed);
  }

  get count(): number {
    return this.#count;
  }

  get bytes(): number {
    const pageWords = PAGE_ROWS * (ROW_WORDS * this.#pages.length + this.#heapPages.length);
    return this.#index.bytes + pageWords * Uint32Array.BYTES_PER_ELEMENT;
  }

  /** The earliest deadline (ns), or null if no timer is running. */
  get nextDeadline(): bigint | null {
    if (this.#count === 0) return null;
    const timer = this.#at(0);
    return readU64(this.#pageOf(timer), this.#offsetOf(timer) + RowWord.deadline);
  }

  /**
   * Starts the expiry timer of the pending transfer that was booked at `timestamp`. Both times (ns)
   * are passed as low and high word.
   */
  add(timestampLo: number, timestampHi: number, deadlineLo: number, deadlineHi: number): void {
    const timer = this.#takeTimer();
    const page = this.#pageOf(timer);
    const row = this.#offsetOf(timer);
    page[row + RowWord.timestamp] = timestampLo;
    page[row + RowWord.timestamp + 1] = timestampHi;
    page[row + RowWord.deadline] = deadlineLo;
    page[row + RowWord.deadline + 1] = deadlineHi;
    this.#index.add(this.#index.hashOf(page, row), timer + 1);
    if (this.#count >>> PAGE_SHIFT === this.#heapPages.length) {
      this.#heapPages.push(new Uint32Array(PAGE_ROWS));
    }
    this.#count += 1;
    this.#siftUp(this.#count - 1, timer);
  }

  /**
   * Removes the expiry timer of the pending transfer that was booked at `timestamp`, which must
   * have one.
   */
  remove(timestampLo: number, timestampHi: number): void {
    const slot = this.#slotOf(timestampLo, timestampHi);
    invariant(slot !== NONE, 'a pending transfer is missing from the timeout index');
    const timer = this.#index.valueAt(slot) - 1;
    const position = this.#pageOf(timer)[this.#offsetOf(timer) + RowWord.position]!;
    this.#index.removeAt(slot);
    this.#free.push(timer);
    this.#count -= 1;
    if (position === this.#count) return;
    const last = this.#at(this.#count);
    // The last timer fills the hole, and may belong above or below it.
    this.#siftUp(position, last);
    if (this.#at(position) === last) this.#siftDown(position, last);
  }

  /**
   * Stops a pending transfer's expiry timer, if it is running, because the expiry must wait for an
   * in-flight cross-unit transfer. A restart brings the timer back, so it may be paused again.
   */
  pause(timestampLo: number, timestampHi: number): void {
    if (this.#slotOf(timestampLo, timestampHi) !== NONE) this.remove(timestampLo, timestampHi);
  }

  /**
   * Restarts a pending transfer's timer, unless it is running. Both times (ns) are passed as low
   * and high word.
   */
  resume(timestampLo: number, timestampHi: number, deadlineLo: number, deadlineHi: number): void {
    if (this.#slotOf(timestampLo, timestampHi) !== NONE) return;
    this.add(timestampLo, timestampHi, deadlineLo, deadlineHi);
  }

  /**
   * Stops a pending transfer's expiry timer until an in-flight cross-unit transfer on `account`
   * finishes. `row` is the transfer's booking time and deadline, each as low and high word.
   */
  pauseOn(account: number, ...row: Parameters<Timeouts['add']>): void {
    this.pause(row[0], row[1]);
    const paused = this.#paused.get(account);
    if (paused === undefined) this.#paused.set(account, [row]);
    else paused.push(row);
  }

  resumeOn(account: number): void {
    if (this.#paused.size === 0) return;
    for (const row of this.#paused.get(account) ?? []) this.resume(...row);
    this.#paused.delete(account);
  }

  /**
   * Returns the keys of up to `max` pending transfers that are due at the given time, earliest
   * first, packed for the log command that expires them. Their timers keep running.
   */
  due(nowLo: number, nowHi: number, max: number): Uint32Array {
    const items = new WordBuffer();
    // The heap is read in order without changing it. These are the positions whose parents were
    // already read, so the next timer is among them.
    const candidates: number[] = this.#count > 0 ? [0] : [];
    while (items.length < max * EXPIRE_ITEM_WORDS && candidates.length > 0) {
      const position = this.#takeFirst(candidates);
      const timer = this.#at(position);
      const page = this.#pageOf(timer);
      const row = this.#offsetOf(timer);
      const hi = page[row + RowWord.deadline + 1]!;
      if (hi > nowHi || (hi === nowHi && page[row + RowWord.deadline]! > nowLo)) break;
      const at = items.addRow(EXPIRE_ITEM_WORDS);
      items.words[at] = page[row + RowWord.timestamp]!;
      items.words[at + 1] = page[row + RowWord.timestamp + 1]!;
      for (const child of [2 * position + 1, 2 * position + 2]) {
        if (child < this.#count) candidates.push(child);
      }
    }
    return items.take();
  }

  #slotOf(timestampLo: number, timestampHi: number): number {
    const index = this.#index;
    this.#key[0] = timestampLo;
    this.#key[1] = timestampHi;
    const hash = index.hashOf(this.#key, 0);
    for (let slot = index.first(hash); slot !== NONE; slot = index.next(hash, slot)) {
      const page = this.#pageOf(index.valueAt(slot) - 1);
      const row = this.#offsetOf(index.valueAt(slot) - 1);
      if (page[row] === this.#key[0] && page[row + 1] === this.#key[1]) return slot;
    }
    return NONE;
  }

  #takeFirst(candidates: number[]): number {
    let first = 0;
    for (let i = 1; i < candidates.length; i += 1) {
      if (this.#isBefore(this.#at(candidates[i]!), this.#at(candidates[first]!))) first = i;
    }
    const [position] = candidates.splice(first, 1);
    return position!;
  }

  #siftUp(from: number, timer: number): void {
    let position = from;
    while (position > 0) {
      const parent = (position - 1) >>> 1;
      const above = this.#at(parent);
      if (!this.#isBefore(timer, above)) break;
      this.#put(position, above);
      position = parent;
    }
    this.#put(position, timer);
  }

  #siftDown(from: number, timer: number): void {
    let position = from;
    for (;;) {
      let child = 2 * position + 1;
      if (child >= this.#count) break;
      if (child + 1 < this.#count && this.#isBefore(this.#at(child + 1), this.#at(child))) {
        child += 1;
      }
      const below = this.#at(child);
      if (!this.#isBefore(below, timer)) break;
      this.#put(position, below);
      position = child;
    }
    this.#put(position, timer);
  }

  #isBefore(a: number, b: number): boolean {
    const aPage = this.#pageOf(a);
    const bPage = this.#pageOf(b);
    const aRow = this.#offsetOf(a);
    const bRow = this.#offsetOf(b);
    for (const word of [RowWord.deadline, RowWord.timestamp]) {
      for (let high = 1; high >= 0; high -= 1) {
        const x = aPage[aRow + word + high]!;
        const y = bPage[bRow + word + high]!;
        if (x !== y) return x < y;
      }
    }
    return false;
  }

  #at(position: number): number {
    return this.#heapPages[position >>> PAGE_SHIFT]![position & PAGE_MASK]!;
  }

  #put(position: number, timer: number): void {
    this.#heapPages[position >>> PAGE_SHIFT]![position & PAGE_MASK] = timer;
    this.#pageOf(timer)[this.#offsetOf(timer) + RowWord.position] = position;
  }

  #takeTimer(): number {
    if (this.#free.length > 0) {
      const timer = this.#free.words[this.#free.length - 1]!;
      this.#free.truncate(this.#free.length - 1);
      return timer;
    }
    if (this.#used >>> PAGE_SHIFT === this.#pages.length) {
      this.#pages.push(new Uint32Array(PAGE_ROWS * ROW_WORDS));
    }
    this.#used += 1;
    return this.#used - 1;
  }

  #pageOf(timer: number): Uint32Array {
    return this.#pages[timer >>> PAGE_SHIFT]!;
  }

  #offsetOf(timer: number): number {
    return (timer & PAGE_MASK) * ROW_WORDS;
  }
}
