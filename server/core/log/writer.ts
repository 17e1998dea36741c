import type { Disk, DiskDone, DiskWrite } from '../disk.ts';
import { check, LogError } from './error.ts';
import {
  type LogEnd,
  MARK_OFFSETS,
  nextBlock,
  SMALL_FLUSH_BYTES,
  segmentName,
  ZERO_FILL_BYTES,
} from './format.ts';
import { headerChain } from './header.ts';
import { type ChainedOffset, encodeMark, type UnitEnd } from './mark.ts';
import type { Batch } from './write-buffer.ts';

/** The log goes on in this segment, or in a new one that follows it. */
export interface Tail {
  /** All records up to here are durable. */
  readonly end: LogEnd;
  /** The next mark goes to this slot. */
  readonly slot: 0 | 1;
  readonly sequence: number;
}

/** There is no segment to go on in, or a part of it is lost. */
export const NO_TAIL: Tail = {
  end: { segment: 0, offset: 0, chain: 0 },
  slot: 0,
  sequence: 1,
};

/** The system's cache may hold these bytes of a segment while the disk lacks them. */
export interface UncertainBytes {
  readonly from: number;
  readonly to: number;
}

export interface Opening {
  readonly tail: Tail;
  /** The log ended here when it was read back. */
  readonly end: LogEnd;
  /** A last flush that does not read back whole went up to here. */
  readonly tornEnd: ChainedOffset | null;
  /**
   * If this is true, the first flush begins a segment that counts only once all that it holds is
   * durable.
   */
  readonly beginsSegment: boolean;
  /**
   * If a part of the log is lost, these kept bytes are not known to be durable. Without a loss this
   * is null.
   */
  readonly uncertain: UncertainBytes | null;
}

/** Each step calls `next` once it is durable, and never if it fails. */
export interface FlushSteps {
  /** This step is done before anything else is written. */
  readonly before: ((next: () => void) => void) | null;
  /**
   * This step runs while the records are written, or after the very first ones. The flush waits for
   * both.
   */
  readonly beside: ((next: () => void) => void) | null;
  /** This step is done once all else is durable. */
  readonly after: ((next: () => void) => void) | null;
}

/**
 * The writer brings batches to the disk in order. Each step begins when the one before has
 * completed; only closing marks and seals are waited for by nobody.
 */
export class Writer {
  readonly #disk: Disk;
  readonly #segmentBytes: number;
  readonly #zeros: Uint8Array;
  readonly #opening: Opening;
  /** All records up to here are durable. */
  #end: LogEnd;
  /** The next mark gets this slot and sequence. */
  #slot: 0 | 1;
  #sequence: number;
  /** This is how far the units' logs go with the flush under way, or with the last one. */
  #ends: readonly UnitEnd[] = [];
  /** The file is already this long, so a write below it changes no size. */
  #filledEnd: number;
  #opened: boolean;
  #busy = false;
  #isFollowed = false;
  #failure: LogError | null = null;
  #done: DiskDone = () => {};

  constructor(disk: Disk, segmentBytes: number, opening: Opening) {
    this.#disk = disk;
    this.#segmentBytes = segmentBytes;
    this.#zeros = new Uint8Array(Math.min(segmentBytes, ZERO_FILL_BYTES));
    this.#opening = opening;
    const { tail, beginsSegment } = opening;
    this.#end = tail.end;
    this.#slot = tail.slot;
    this.#sequence = tail.sequence;
    this.#filledEnd = tail.end.segment === 0 ? 0 : disk.size(segmentName(tail.end.segment));
    this.#opened = tail.end.segment === 0 && !beginsSegment;
  }

  /** This is false until all that recovery read is known to be durable. */
  get opened(): boolean {
    return this.#opened;
  }

  /** All records up to here are durable, or may have been before the start. */
  get end(): LogEnd {
    const { tail, end, tornEnd } = this.#opening;
    return this.#opened || tail === NO_TAIL ? this.#end : { ...end, ...tornEnd };
  }

  get busy(): boolean {
    return this.#busy;
  }

  get failure(): LogError | null {
    return this.#failure;
  }

  /**
   * `done` comes when everything is durable, or with the first error; after an error nothing more
   * is written. `ends` says how far the units' logs go with this flush.
   */
  write(
    batches: readonly Batch[],
    ends: readonly UnitEnd[],
    steps: FlushSteps,
    done: DiskDone,
  ): void {
    check(!this.#busy, 'a flush is under way');
    this.#busy = true;
    this.#isFollowed = false;
    this.#ends = ends;
    this.#done = done;
    const { before, beside, after } = steps;
    let left = beside === null ? 1 : 2;
    const finished = () => {
      left -= 1;
      if (left > 0 || this.#failure !== null) return;
      if (after === null) this.#finish();
      else after(() => this.#finish());
    };
    // The votes follow the very first segment: without a segment they would look like the rest of a
    // lost log.
    const isFirst = this.#end.segment === 0;
    const recordsDone = () => {
      finished();
      if (isFirst) beside?.(finished);
    };
    const start = () => {
      if (!isFirst) beside?.(finished);
      if (this.#opened) this.#writeFrom(batches, 0, recordsDone);
      else if (this.#opening.beginsSegment)
        this.#rewriteUncertain(() =>
          this.#beginSegmentWhole(batches[0]!, () => this.#writeFrom(batches, 1, recordsDone)),
        );
      else this.#markDurable(() => this.#writeFrom(batches, 0, recordsDone));
    };
    if (before === null) start();
    else before(start);
  }

  /** More records will probably be written soon after the flush under way. */
  announceFlush(): void {
    this.#isFollowed = true;
  }

  withdrawFlush(): void {
    const isOwed = this.#isFollowed && !this.#busy && this.#failure === null;
    this.#isFollowed = false;
    if (isOwed) this.#writeClosingMark();
  }

  /** A failure of the votes file or of a removal stops the writer too. */
  fail(cause: Error): void {
    if (this.#failure !== null) return;
    this.#failure = new LogError(
      'log_failed',
      `${cause.message}; what is on disk is unknown now, so this process must stop`,
      { cause },
    );
    if (!this.#busy) return;
    this.#busy = false;
    const done = this.#done;
    done(this.#failure);
  }

  /**
   * What is kept of a damaged log is written again where it lies. If a power cut tears it, the next
   * start finds the damage again, and learns from the marks how far each unit's log went.
   */
  #rewriteUncertain(next: () => void): void {
    const { end, uncertain } = this.#opening;
    if (uncertain === null || uncertain.from >= uncertain.to) {
      next();
      return;
    }
    const name = segmentName(end.segment);
    const bytes = this.#disk.read(name, uncertain.from, uncertain.to - uncertain.from);
    this.#writeDurably(name, uncertain.from, bytes, this.#unlessFailed(next));
  }

  /**
   * The header is written last: a file without one is no segment, so until then the log is what it
   * was before.
   */
  #beginSegmentWhole({ header, segment, offset, records, end }: Batch, next: () => void): void {
    check(header !== null, 'a segment begins with its header');
    const name = segmentName(segment);
    const synced = this.#unlessFailed(() => {
      this.#sealSegment();
      this.#end = end;
      this.#slot = 0;
      this.#sequence = 1;
      this.#filledEnd = end.offset;
      this.#markDurable(next);
    });
    const whole = this.#unlessFailed(() => this.#writeDurably(name, 0, header, synced));
    this.#writeDurably(name, offset, records, whole);
  }

  /** A mark must say that all up to the end is durable before anything follows. */
  #markDurable(next: () => void): void {
    const marked = this.#unlessFailed(() => {
      this.#switchSlot();
      this.#opened = true;
      next();
    });
    const name = segmentName(this.#end.segment);
    this.#disk.writeAndSync(name, [this.#nextMark(this.#end, this.#end, false)], marked);
  }

  #writeFrom(batches: readonly Batch[], from: number, finished: () => void): void {
    const batch = batches[from];
    if (batch === undefined) {
      finished();
      return;
    }
    const next = () =>
      this.#writeRecords(batch, () => this.#writeFrom(batches, from + 1, finished));
    if (batch.header === null) next();
    else this.#beginSegment(batch, batch.header, next);
  }

  /** The next segment's header is durable before anything else of it is written. */
  #beginSegment(batch: Batch, header: Uint8Array, next: () => void): void {
    const name = segmentName(batch.segment);
    const synced = this.#unlessFailed(() => {
      this.#sealSegment();
      const { segment, offset } = batch;
      this.#end = { segment, offset, chain: headerChain(header) };
      this.#slot = 0;
      this.#sequence = 1;
      this.#filledEnd = 0;
      next();
    });
    this.#writeDurably(name, 0, header, synced);
  }

  #writeDurably(name: string, offset: number, bytes: Uint8Array, done: DiskDone): void {
    this.#disk.writeAndSync(name, [{ offset, chunks: [bytes] }], done);
  }

  #writeRecords(batch: Batch, next: () => void): void {
    const name = segmentName(batch.segment);
    const { segment, offset } = this.#end;
    check(batch.segment === segment && batch.offset === nextBlock(offset), 'a gap');
    const synced = this.#unlessFailed(() => {
      this.#end = batch.end;
      this.#switchSlot();
      next();
    });
    const records = { offset: batch.offset, chunks: this.#withZeros(batch) };
    this.#disk.writeAndSync(name, [records, this.#nextMark(this.#end, batch.end, false)], synced);
  }

  #withZeros(batch: Batch): Uint8Array[] {
    const { offset } = batch.end;
    if (offset <= this.#filledEnd) return [batch.records];
    this.#filledEnd = offset;
    if (batch.records.length > SMALL_FLUSH_BYTES) return [batch.records];
    const next = Math.ceil(offset / ZERO_FILL_BYTES) * ZERO_FILL_BYTES;
    const filledEnd = Math.max(offset, Math.min(next, this.#segmentBytes));
    this.#filledEnd = filledEnd;
    return [batch.records, this.#zeros.subarray(0, filledEnd - offset)];
  }

  #nextMark(synced: ChainedOffset, end: ChainedOffset, sealed: boolean): DiskWrite {
    const { segment } = this.#end;
    const ends = this.#ends;
    const mark = encodeMark(segment, { sequence: this.#sequence, synced, end, sealed, ends });
    this.#sequence += 1;
    return { offset: MARK_OFFSETS[this.#slot], chunks: [mark] };
  }

  /**
   * Call this only once the mark just written is durable: that mark vouches for the log while the
   * other one is overwritten.
   */
  #switchSlot(): void {
    this.#slot = this.#slot === 0 ? 1 : 0;
  }

  /**
   * A sealed segment tells a later start that a missing next segment is a lost one. Nobody waits
   * for the seal.
   */
  #sealSegment(): void {
    const { segment } = this.#end;
    if (segment === 0) return;
    const name = segmentName(segment);
    const nothing = this.#unlessFailed(() => {});
    this.#disk.writeAndSync(name, [this.#nextMark(this.#end, this.#end, true)], nothing);
  }

  #finish(): void {
    if (this.#failure !== null) return;
    this.#busy = false;
    const done = this.#done;
    done(null);
    // The mark of another flush says the same as a closing mark, and would have to wait for it.
    if (!this.#busy && !this.#isFollowed) this.#writeClosingMark();
  }

  #writeClosingMark(): void {
    if (this.#end.segment === 0) return;
    const { offset, chunks } = this.#nextMark(this.#end, this.#end, false);
    const nothing = this.#unlessFailed(() => {});
    this.#disk.write(segmentName(this.#end.segment), offset, chunks, nothing);
  }

  /** The result is a completion that goes on to `next` unless something has failed. */
  #unlessFailed(next: () => void): DiskDone {
    return (error) => {
      if (error !== null) this.fail(error);
      else if (this.#failure === null) next();
    };
  }
}
