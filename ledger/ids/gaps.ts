import { copy, greater } from '../u128.ts';

/**
 * Maximum number of remembered ranges (gaps) that contain no evicted transfer id, and so need no
 * disk lookup. The least recently used one is dropped first.
 */
export const GAPS_MAX = 256;
/**
 * Size of the record of one unused id range (gap): the id before it, the id after it, and an LRU
 * counter.
 */
const GAP_WORDS = 9;
const END = 4;
const USED = 8;

/**
 * An LRU set of id ranges (gaps) that contain no evicted transfer id, so that ids in them need no
 * disk lookup. A client with ascending ids has a gap ahead of it, which shrinks as its ids are
 * evicted. Gaps are sorted, disjoint, and exclude both ends.
 */
export class IdGaps {
  readonly #words = new Uint32Array(GAPS_MAX * GAP_WORDS);
  #end = 0;
  /** Word offset of the id range that the last lookup found, which is tried first. */
  #recent = 0;
  #uses = 0;

  has(id: Uint32Array, at: number): boolean {
    const gap = this.#find(id, at);
    if (gap < 0) return false;
    this.#words[gap + USED] = ++this.#uses;
    return true;
  }

  /**
   * Records that no id strictly between `from` and `to` has been evicted. Replaces any gaps that
   * overlap the range.
   */
  open(from: Uint32Array, fromAt: number, to: Uint32Array, toAt: number): void {
    const words = this.#words;
    let gap = this.#endingAfter(from, fromAt);
    while (gap < this.#end && greater(to, toAt, words, gap)) this.#drop(gap);
    if (this.#end === words.length) {
      const oldest = this.#leastUsed();
      this.#drop(oldest);
      if (oldest < gap) gap -= GAP_WORDS;
    }
    words.copyWithin(gap + GAP_WORDS, gap, this.#end);
    this.#end += GAP_WORDS;
    copy(from, fromAt, words, gap);
    copy(to, toAt, words, gap + END);
    words[gap + USED] = ++this.#uses;
  }

  /**
   * Splits the unused id range (gap) that contains a newly evicted id. The part above the id is
   * kept. The part below is kept only if it is so wide that another client may be using it.
   */
  split(id: Uint32Array, at: number): void {
    const gap = this.#find(id, at);
    if (gap < 0) return;
    const before = isFarAbove(id, at, this.#words, gap) ? this.#words.slice(gap, gap + END) : null;
    copy(id, at, this.#words, gap);
    if (before !== null) this.open(before, 0, id, at);
  }

  #find(id: Uint32Array, at: number): number {
    if (this.#isIn(this.#recent, id, at)) return this.#recent;
    const gap = this.#endingAfter(id, at);
    if (!this.#isIn(gap, id, at)) return -1;
    this.#recent = gap;
    return gap;
  }

  #isIn(gap: number, id: Uint32Array, at: number): boolean {
    const words = this.#words;
    return gap < this.#end && greater(id, at, words, gap) && greater(words, gap + END, id, at);
  }

  #endingAfter(id: Uint32Array, at: number): number {
    let from = 0;
    for (let end = this.#end / GAP_WORDS; from < end;) {
      const middle = (from + end) >>> 1;
      if (greater(this.#words, middle * GAP_WORDS + END, id, at)) end = middle;
      else from = middle + 1;
    }
    return from * GAP_WORDS;
  }

  #leastUsed(): number {
    const ageOf = (gap: number): number => (this.#uses - this.#words[gap + USED]!) >>> 0;
    let oldest = 0;
    for (let gap = 0; gap < this.#end; gap += GAP_WORDS)
      if (ageOf(gap) > ageOf(oldest)) oldest = gap;
    return oldest;
  }

  #drop(gap: number): void {
    this.#words.copyWithin(gap, gap + GAP_WORDS, this.#end);
    this.#end -= GAP_WORDS;
  }
}

/**
 * Whether 2 transfer ids are so far apart that another client may be using the ids between them:
 * `id` exceeds `other` by more than 1,024 in its top 32 bits. One client's time-ordered ids take 18
 * hours to advance that far.
 */
export function isFarAbove(
  id: Uint32Array,
  at: number,
  other: Uint32Array,
  otherAt: number,
): boolean {
  return id[at + 3]! - other[otherAt + 3]! > 1_024;
}
