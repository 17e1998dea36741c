import { copy, greater } from '../u128.ts';
import { IdFilter } from './filter.ts';
import { IdGaps, isFarAbove } from './gaps.ts';

export interface IdFilterOptions {
  /** The filter takes no more memory than this; beyond it more ids are looked up in the books. */
  readonly bytesMax: number;
  /**
   * The ids that are asked for are counted in windows of this size. The filter is made as soon as
   * more than one in WORTH of a window is in doubt.
   */
  readonly windowIds: number;
}

/** What a filter saves must be worth reading its ids from the books once. */
const WORTH = 16;
/** The range of a filter is chosen by so many recent ids, less a few outliers at each end. */
const SAMPLES = 128;
const OUTLIERS = 3;
/** The range reaches this many times as far up as the samples spread, for ids may ascend. */
const HEADROOM = 64n;
/** While a filter is being filled, so many reads of the books are for it, and one for a gap. */
const FILLS_A_PROBE = 7;
const ID_MAX = 2n ** 128n - 1n;

/** The filter has the ids above `from`, through `to`. */
interface RangeFilter {
  readonly filter: IdFilter;
  readonly from: Uint32Array;
  readonly to: Uint32Array;
  /** Filling goes on after this id. Null means that the filter is complete. */
  filledTo: Uint32Array | null;
}

/**
 * Tells whether a transfer id may have left memory for the books. It has not if it is above the
 * greatest that left, or in a known gap between those, which settles ids that ascend. A gap is
 * learnt from the books when ids keep being in doubt. If many are, a filter of the range in which
 * they lie is filled from the books, some ids at a time, and then tells too. This decides look-ups,
 * never results: replicas may differ.
 */
export class LeftIds {
  readonly #hashSeed: number;
  readonly #options: IdFilterOptions;
  readonly #max = new Uint32Array(4);
  readonly #gaps = new IdGaps();
  #some = false;
  #range: RangeFilter | null = null;
  /** `fill` puts this one in its place. No answer may change while an entry is being applied. */
  #planned: RangeFilter | null = null;
  /** This ring has the last ids that neither `#max` nor a gap settled. */
  readonly #samples = new Uint32Array(SAMPLES * 4);
  #sampled = 0;
  /** Once there are enough, the books are to tell how far the gap after the newest sample reaches. */
  #doubtedSinceProbe = 0;
  #fills = 0;
  #asked = 0;
  #doubted = 0;

  constructor(hashSeed: number, options: IdFilterOptions) {
    this.#hashSeed = hashSeed;
    this.#options = options;
  }

  get some(): boolean {
    return this.#some;
  }

  get bytes(): number {
    return this.#range?.filter.bytes ?? 0;
  }

  /** The books have rows, and ids up to this one, that memory does not. */
  load(max: Uint32Array): void {
    copy(max, 0, this.#max, 0);
    this.#some = true;
  }

  /** Rows have left memory, whether or not they had ids of their own. */
  addRows(): void {
    this.#some = true;
  }

  add(id: Uint32Array, at: number): void {
    if (greater(id, at, this.#max, 0)) {
      if (isFarAbove(id, at, this.#max, 0)) this.#gaps.open(this.#max, 0, id, at);
      copy(id, at, this.#max, 0);
    } else this.#gaps.cut(id, at);
    this.#some = true;
    if (this.#range !== null && isIn(this.#range, id, at)) this.#range.filter.add(id, at);
  }

  mayContain(id: Uint32Array, at: number): boolean {
    if (!this.#some || greater(id, at, this.#max, 0) || this.#gaps.has(id, at)) return false;
    copy(id, at, this.#samples, (this.#sampled++ % SAMPLES) * 4);
    const range = this.#range;
    if (range === null || range.filledTo !== null || !isIn(range, id, at)) return true;
    return range.filter.mayContain(id, at);
  }

  /** Counts the id that `mayContain` was last asked for, and whether only the books can tell. */
  note(isInDoubt: boolean): void {
    const { windowIds } = this.#options;
    if (isInDoubt) {
      const many = Math.floor(windowIds / WORTH) + 1;
      const mayBeSpent = ++this.#doubtedSinceProbe === many && this.#range?.filter.isOverfull;
      if (++this.#doubted === many || mayBeSpent) this.#chooseRange();
    }
    if (++this.#asked < windowIds) return;
    this.#asked = 0;
    this.#doubted = 0;
  }

  /** The next ids of the books are wanted. */
  get isFilling(): boolean {
    return this.#isProbeNext || this.#filterFilledTo !== null;
  }

  /** The next ids are those after this one. */
  get filledTo(): Uint32Array | null {
    if (!this.#isProbeNext) return this.#filterFilledTo;
    const at = ((this.#sampled - 1) % SAMPLES) * 4;
    return this.#samples.slice(at, at + 4);
  }

  /**
   * Takes the next ids of the books, ascending, four words each. If there are none, those were all.
   * No other call may come between `filledTo` and this one.
   */
  fill(ids: Uint32Array): void {
    if (this.#isProbeNext) {
      // All ids that have left are in the books.
      if (ids.length > 0) this.#gaps.open(this.filledTo!, 0, ids, 0);
      this.#doubtedSinceProbe = 0;
      this.#fills = 0;
      return;
    }
    const range = this.#planned ?? this.#range!;
    this.#range = range;
    this.#planned = null;
    let at = 0;
    for (; at < ids.length && isIn(range, ids, at); at += 4) range.filter.add(ids, at);
    // What is folded meanwhile behind this place is still in memory, and comes when it leaves.
    range.filledTo = at === 0 || at < ids.length ? null : ids.slice(-4);
    this.#fills += 1;
  }

  get #filterFilledTo(): Uint32Array | null {
    return (this.#planned ?? this.#range)?.filledTo ?? null;
  }

  get #isProbeNext(): boolean {
    if (this.#sampled === 0 || this.#doubtedSinceProbe * WORTH <= this.#options.windowIds)
      return false;
    return this.#filterFilledTo === null || this.#fills >= FILLS_A_PROBE;
  }

  /** Begins a filter for the ids that are asked for now, unless the present one serves as well. */
  #chooseRange(): void {
    const count = Math.max(1, Math.min(SAMPLES, this.#sampled));
    const ids = Array.from({ length: count }, (_, i) => numberOf(this.#samples, i * 4));
    ids.sort((a, b) => (a < b ? -1 : 1));
    const outliers = count === SAMPLES ? OUTLIERS : 0;
    const [least, greatest] = [ids[outliers]!, ids[count - 1 - outliers]!];
    const spread = greatest - least + 1n;
    const from = least > spread ? least - spread : 0n;
    const to = greatest + HEADROOM * spread < ID_MAX ? greatest + HEADROOM * spread : ID_MAX;
    const range = this.#planned ?? this.#range;
    if (range !== null) {
      const [had, hadTo] = [numberOf(range.from, 0), numberOf(range.to, 0)];
      const isMuchWider = hadTo - had > HEADROOM * (to - from);
      const isSpent = range.filter.isOverfull && isMuchWider;
      if (had <= least && greatest <= hadTo && !isSpent) return;
    }
    const filter = new IdFilter(this.#hashSeed, this.#options.bytesMax);
    this.#planned = { filter, from: wordsOf(from), to: wordsOf(to), filledTo: wordsOf(from) };
    this.#fills = FILLS_A_PROBE;
  }
}

function isIn({ from, to }: RangeFilter, id: Uint32Array, at: number): boolean {
  return greater(id, at, from, 0) && !greater(id, at, to, 0);
}

function numberOf(id: Uint32Array, at: number): bigint {
  return id.subarray(at, at + 4).reduceRight((high, word) => (high << 32n) | BigInt(word), 0n);
}

function wordsOf(id: bigint): Uint32Array {
  return Uint32Array.from([0n, 32n, 64n, 96n], (shift) => Number(BigInt.asUintN(32, id >> shift)));
}
