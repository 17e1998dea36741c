interface Segment {
  readonly number: number;
  /** The segment's records end at this offset. */
  bytes: number;
  /** Entries that some unit still holds take this many bytes. */
  liveBytes: number;
}

/** Each segment is an open file, so more than this many small ones are merged. */
const SEGMENTS_ENOUGH = 128;

/** Which segments make up the log, oldest first, and how much of each is still needed. */
export class Segments {
  readonly #list: Segment[] = [];
  readonly #byNumber = new Map<number, Segment>();
  #bytes = 0;
  #liveBytes = 0;

  /** Bytes that nobody needs any more count too. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The number is 0 while there is no segment. */
  get oldest(): number {
    return this.#list[0]?.number ?? 0;
  }

  get newest(): number {
    return this.#list.at(-1)?.number ?? 0;
  }

  /**
   * True if the log exceeds twice its live bytes by more than `slackBytes`, or lies in many small
   * segments, as after many crashes.
   */
  needsCleaning(slackBytes: number): boolean {
    const count = this.#list.length;
    const isInPieces =
      count > SEGMENTS_ENOUGH && this.#bytes < (count / SEGMENTS_ENOUGH) * slackBytes;
    return isInPieces || this.#bytes > 2 * this.#liveBytes + slackBytes;
  }

  /** Lists the segments from `from` on that lie before `to`. */
  between(from: number, to: number): number[] {
    return this.#list.map(({ number }) => number).filter((number) => number >= from && number < to);
  }

  begin(number: number): void {
    const segment = { number, bytes: 0, liveBytes: 0 };
    this.#list.push(segment);
    this.#byNumber.set(number, segment);
  }

  /** The caller says here that the newest segment's records end at `offset`. */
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
   * Lists the oldest segments without live entries, but never the newest. They may be removed once
   * all that was appended so far is durable: nothing new is written into them, and each later
   * segment repeats the state of the units.
   */
  dead(): number[] {
    const needed = this.#list.findIndex(({ liveBytes }) => liveBytes > 0);
    const end = needed < 0 ? Math.max(0, this.#list.length - 1) : needed;
    return this.#list.slice(0, end).map(({ number }) => number);
  }

  /** Only the oldest segment can be dropped, so that the log never has a gap. */
  drop(number: number): void {
    const segment = this.#list.shift();
    if (segment?.number !== number || segment.liveBytes !== 0) {
      throw new Error(`log: segment ${number} is not the oldest, or still needed`);
    }
    this.#byNumber.delete(number);
    this.#bytes -= segment.bytes;
  }
}
