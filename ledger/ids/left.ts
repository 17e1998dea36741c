import { copy, greater } from '../u128.ts';
import { IdFilter } from './filter.ts';

export interface IdFilterOptions {
  /** The filter takes no more memory than this; beyond it more ids are looked up in the books. */
  readonly bytesMax: number;
  /**
   * The ids that are asked for are counted in windows of this size. The filter is made as soon as
   * more than one in WORTH of a window is in doubt.
   */
  readonly windowIds: number;
}

/** What a filter saves must be worth reading all ids of the books once. */
const WORTH = 16;

/**
 * Some transfer ids may have left memory for the books. Ids in time order, as clients make them,
 * are told by the greatest that ever left. If many come in another order a filter of all ids is
 * filled, some at a time, from the books, and then tells too. This decides look-ups, never results:
 * replicas may differ.
 */
export class LeftIds {
  readonly #hashSeed: number;
  readonly #options: IdFilterOptions;
  readonly #max = new Uint32Array(4);
  #some = false;
  #filter: IdFilter | null = null;
  /**
   * Filling goes on after this id; null: from the first one. It is not used once the filter is
   * complete.
   */
  #filledTo: Uint32Array | null = null;
  #isComplete = false;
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
    return this.#filter?.bytes ?? 0;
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
    if (!this.#some || greater(id, at, this.#max, 0)) copy(id, at, this.#max, 0);
    this.#some = true;
    this.#filter?.add(id, at);
  }

  mayContain(id: Uint32Array, at: number): boolean {
    if (!this.#some || greater(id, at, this.#max, 0)) return false;
    return this.#filter === null || !this.#isComplete || this.#filter.mayContain(id, at);
  }

  /** Counts an id that was asked for and is not in memory, and whether only the books can tell. */
  note(isInDoubt: boolean): void {
    if (this.#filter !== null) return;
    this.#asked += 1;
    if (isInDoubt) this.#doubted += 1;
    const { windowIds, bytesMax } = this.#options;
    if (this.#doubted * WORTH > windowIds) this.#filter = new IdFilter(this.#hashSeed, bytesMax);
    if (this.#asked < windowIds) return;
    this.#asked = 0;
    this.#doubted = 0;
  }

  /** The filter wants the next ids of the books. */
  get isFilling(): boolean {
    return this.#filter !== null && !this.#isComplete;
  }

  /** The next ids are those after this one; null: from the first one. */
  get filledTo(): Uint32Array | null {
    return this.#filledTo;
  }

  /**
   * Takes the next ids of the books, ascending, four words each. If there are none, those were all.
   */
  fill(ids: Uint32Array): void {
    for (let at = 0; at < ids.length; at += 4) this.#filter!.add(ids, at);
    // What is folded meanwhile behind this place is still in memory, and comes when it leaves.
    if (ids.length === 0) this.#isComplete = true;
    else this.#filledTo = ids.slice(-4);
  }
}
