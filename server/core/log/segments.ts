interface Segment {
  readonly number: number;
  /** The offset at which the segment's records end. */
  bytes: number;
  /** Size of the entries in the segment that some unit still needs. */
  liveBytes: number;
}

/**
 * Number of log segments above which small ones are merged by copying their live entries, because
 * each is an open file.
 */
const SMALL_SEGMENTS_MAX = 128;

/** The list of the log's segments, oldest first, with the total and live bytes of each. */
export class LogSegments {
  readonly #list: Segment[] = [];
  readonly #byNumber = new Map<number, Segment>();
  #bytes = 0;
  #liveBytes = 0;

  /** Total size of all segments, including dead records. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The oldest segment's number, or 0 if there is none. */
  get oldest(): number {
    return this.#list[0]?.number ?? 0;
  }

  get newest(): number {
    return this.#list.at(-1)?.number ?? 0;
  }

  /**
   * Whether the log exceeds twice its live bytes by more than `slackBytes`, or consists of many
   * small segments, as after many crashes.
   */
  needsCleaning(slackBytes: number): boolean {
    const count = this.#list.length;
    const isFragmented =
      count > SMALL_SEGMENTS_MAX && this.#bytes < (count / SMALL_SEGMENTS_MAX) * slackBytes;
    return isFragmented || this.#bytes > 2 * this.#liveBytes + slackBytes;
  }

  /** Returns the existing segment numbers in [`from`, `to`). */
  between(from: number, to: number): number[] {
    return this.#list.map(({ number }) => number).filter((number) => number >= from && number < to);
  }

  begin(number: number): void {
    const segment = { number, bytes: 0, liveBytes: 0 };
    this.#list.push(segment);
    this.#byNumber.set(number, segment);
  }

  /** Records that the newest segment's records now end at `offset`. */
  grow(offset: number): void {
    const newest = this.#list.at(-1)!;
    this.#bytes += offset - newest.bytes;
    newest.bytes = offset;
  }

  /** Counts an entry of `bytes` as live in this segment. */
  use(number: number, bytes: number): void {
    this.#byNumber.get(number)!.liveBytes += bytes;
    this.#liveBytes += bytes;
  }

  free(number: number, bytes: number): void {
    this.use(number, -bytes);
  }

  get oldestIsDead(): boolean {
    return this.dead().length > 0;
  }

  /**
   * Returns the oldest segments that have no live entries, but never the newest. They may be
   * removed once everything appended so far is durable, because each later segment repeats the
   * state of all units.
   */
  dead(): number[] {
    const needed = this.#list.findIndex(({ liveBytes }) => liveBytes > 0);
    const end = needed < 0 ? Math.max(0, this.#list.length - 1) : needed;
    return this.#list.slice(0, end).map(({ number }) => number);
  }

  /**
   * Removes a dead segment from the list. It must be the oldest, so that the log never has a gap.
   */
  drop(number: number): void {
    const segment = this.#list.shift();
    if (segment?.number !== number || segment.liveBytes !== 0) {
      throw new Error(`log: segment ${number} is not the oldest, or still needed`);
    }
    this.#byNumber.delete(number);
    this.#bytes -= segment.bytes;
  }
}
