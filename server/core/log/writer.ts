import type { Disk, DiskDone, DiskWrite } from '../disk.ts';
import { check, LogError } from './error.ts';
import {
  type LogEnd,
  MARKER_OFFSETS,
  nextBlock,
  SMALL_FLUSH_BYTES,
  segmentName,
  ZERO_FILL_BYTES,
} from './format.ts';
import { headerChain } from './header.ts';
import { type ChainedOffset, encodeMarker, type UnitEnd } from './mark.ts';
import type { RecordBatch } from './write-buffer.ts';

/** The point at which writing continues after recovery, in the same segment or a new one. */
export interface LogTail {
  /** The position up to which all records are durable. */
  readonly end: LogEnd;
  /**
   * A segment file has two slots, to which flushes alternately write how far it is durable. The
   * slot to write next.
   */
  readonly slot: 0 | 1;
  readonly sequence: number;
}

/** The tail of a log that has no segment to continue in, or has lost data to corruption. */
export const NO_TAIL: LogTail = {
  end: { segment: 0, offset: 0, chain: 0 },
  slot: 0,
  sequence: 1,
};

/** A byte range of a segment that may be in the OS page cache but not on disk. */
export interface UncertainBytes {
  readonly from: number;
  readonly to: number;
}

export interface WriterStart {
  readonly tail: LogTail;
  /** The end of the records that recovery read back. */
  readonly end: LogEnd;
  /**
   * If the last flush before the restart can't be read back whole: the offset at which that flush
   * would have ended. Otherwise null.
   */
  readonly tornEnd: ChainedOffset | null;
  /**
   * Whether the first flush after startup must begin a new segment, because the log is corrupt or
   * its last records may be unsynced. That segment joins the log only once all of its content is
   * durable.
   */
  readonly beginsSegment: boolean;
  /**
   * If startup found corruption and kept the log's intact prefix: the bytes of that prefix that may
   * be only in the OS page cache, and so must be written again. Null if nothing is corrupt.
   */
  readonly uncertain: UncertainBytes | null;
}

/**
 * Raft terms and votes are also stored in a file outside the log. These steps are the writes to
 * that file that a log flush must include. Each calls `next` once it is durable, and never if it
 * fails.
 */
export interface FlushSteps {
  /**
   * A write to the file of Raft votes that must be durable before the flush writes anything else.
   */
  readonly before: ((next: () => void) => void) | null;
  /**
   * A write to the file of Raft votes that runs concurrently with the write of the log records, or
   * after it in a log's very first flush. The flush waits for both.
   */
  readonly beside: ((next: () => void) => void) | null;
  /** A write to the file of Raft votes that starts once the rest of the flush is durable. */
  readonly after: ((next: () => void) => void) | null;
}

/**
 * Writes and syncs log records in a crash-safe order. It also writes markers that record how far
 * each segment is durable, so that recovery can tell corruption from a torn tail.
 * Each write waits for the previous one. But nothing waits for the extra marker that is written
 * after a completed flush, or when a segment is full.
 */
export class LogWriter {
  readonly #disk: Disk;
  readonly #segmentBytes: number;
  readonly #zeros: Uint8Array;
  readonly #start: WriterStart;
  /** The position up to which all records are durable. */
  #end: LogEnd;
  /**
   * A segment file has two slots, to which flushes alternately write how far it is durable. The
   * slot to write next.
   */
  #slot: 0 | 1;
  #sequence: number;
  /** Each unit's last log position as of the current or last flush. */
  #ends: readonly UnitEnd[] = [];
  /**
   * The current segment file's size, including preallocated zeros. A write below it doesn't extend
   * the file.
   */
  #filledEnd: number;
  #opened: boolean;
  #busy = false;
  #isFollowed = false;
  #failure: LogError | null = null;
  #done: DiskDone = () => {};

  constructor(disk: Disk, segmentBytes: number, start: WriterStart) {
    this.#disk = disk;
    this.#segmentBytes = segmentBytes;
    this.#zeros = new Uint8Array(Math.min(segmentBytes, ZERO_FILL_BYTES));
    this.#start = start;
    const { tail, beginsSegment } = start;
    this.#end = tail.end;
    this.#slot = tail.slot;
    this.#sequence = tail.sequence;
    this.#filledEnd = tail.end.segment === 0 ? 0 : disk.size(segmentName(tail.end.segment));
    this.#opened = tail.end.segment === 0 && !beginsSegment;
  }

  /** Whether everything that recovery read back is known to be durable. */
  get opened(): boolean {
    return this.#opened;
  }

  /**
   * The position up to which all records are durable. Until the first sync after a restart, it also
   * covers what may have been durable before the restart, including a last flush that looks torn.
   */
  get end(): LogEnd {
    const { tail, end, tornEnd } = this.#start;
    return this.#opened || tail === NO_TAIL ? this.#end : { ...end, ...tornEnd };
  }

  get busy(): boolean {
    return this.#busy;
  }

  get failure(): LogError | null {
    return this.#failure;
  }

  /**
   * Performs one flush. `done` is called when everything is durable, or with the first error, after
   * which nothing more is written. `ends` holds each unit's last log position as of this flush.
   */
  write(
    batches: readonly RecordBatch[],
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
    // The votes are written after the very first segment, because without a segment they would
    // suggest a lost log.
    const isFirst = this.#end.segment === 0;
    const recordsDone = () => {
      finished();
      if (isFirst) beside?.(finished);
    };
    const start = () => {
      if (!isFirst) beside?.(finished);
      if (this.#opened) this.#writeFrom(batches, 0, recordsDone);
      else if (this.#start.beginsSegment)
        this.#rewriteUncertain(() =>
          this.#beginSegmentWhole(batches[0]!, () => this.#writeFrom(batches, 1, recordsDone)),
        );
      else this.#markDurable(() => this.#writeFrom(batches, 0, recordsDone));
    };
    if (before === null) start();
    else before(start);
  }

  /**
   * A completed flush is normally followed by an extra write that records its completion. This
   * skips that write for the current flush, because another flush will probably follow soon and
   * record it too.
   */
  announceFlush(): void {
    this.#isFollowed = true;
  }

  withdrawFlush(): void {
    const isDue = this.#isFollowed && !this.#busy && this.#failure === null;
    this.#isFollowed = false;
    if (isDue) this.#writeClosingMarker();
  }

  /**
   * Stops the writer for good, and fails the current flush. It is also called if the votes file or
   * a segment's removal fails.
   */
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
   * After corruption the log's intact prefix is kept, but its end may be only in the OS page cache.
   * This writes those bytes again in place, and syncs them. If a power cut tears the write, the
   * next startup finds the corruption again, and can still read each Raft group's last log
   * position.
   */
  #rewriteUncertain(next: () => void): void {
    const { end, uncertain } = this.#start;
    if (uncertain === null || uncertain.from >= uncertain.to) {
      next();
      return;
    }
    const name = segmentName(end.segment);
    const bytes = this.#disk.read(name, uncertain.from, uncertain.to - uncertain.from);
    this.#writeDurably(name, uncertain.from, bytes, this.#unlessFailed(next));
  }

  /**
   * Writes a new segment atomically: the records first, the header last. A file without a header is
   * not a segment, so the log is unchanged until then.
   */
  #beginSegmentWhole(
    { header, segment, offset, records, end }: RecordBatch,
    next: () => void,
  ): void {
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

  /**
   * Records in the current segment that all its records so far are durable, and syncs that. It runs
   * once after startup, before new records are appended.
   */
  #markDurable(next: () => void): void {
    const marked = this.#unlessFailed(() => {
      this.#switchSlot();
      this.#opened = true;
      next();
    });
    const name = segmentName(this.#end.segment);
    this.#disk.writeAndSync(name, [this.#nextMarker(this.#end, this.#end, false)], marked);
  }

  #writeFrom(batches: readonly RecordBatch[], from: number, finished: () => void): void {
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

  /** Starts a new segment by making its header durable, before anything else is written to it. */
  #beginSegment(batch: RecordBatch, header: Uint8Array, next: () => void): void {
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

  #writeRecords(batch: RecordBatch, next: () => void): void {
    const name = segmentName(batch.segment);
    const { segment, offset } = this.#end;
    check(batch.segment === segment && batch.offset === nextBlock(offset), 'a gap');
    const synced = this.#unlessFailed(() => {
      this.#end = batch.end;
      this.#switchSlot();
      next();
    });
    const records = { offset: batch.offset, chunks: this.#withZeros(batch) };
    this.#disk.writeAndSync(name, [records, this.#nextMarker(this.#end, batch.end, false)], synced);
  }

  #withZeros(batch: RecordBatch): Uint8Array[] {
    const { offset } = batch.end;
    if (offset <= this.#filledEnd) return [batch.records];
    this.#filledEnd = offset;
    if (batch.records.length > SMALL_FLUSH_BYTES) return [batch.records];
    const next = Math.ceil(offset / ZERO_FILL_BYTES) * ZERO_FILL_BYTES;
    const filledEnd = Math.max(offset, Math.min(next, this.#segmentBytes));
    this.#filledEnd = filledEnd;
    return [batch.records, this.#zeros.subarray(0, filledEnd - offset)];
  }

  #nextMarker(synced: ChainedOffset, end: ChainedOffset, sealed: boolean): DiskWrite {
    const { segment } = this.#end;
    const ends = this.#ends;
    const marker = encodeMarker(segment, { sequence: this.#sequence, synced, end, sealed, ends });
    this.#sequence += 1;
    return { offset: MARKER_OFFSETS[this.#slot], chunks: [marker] };
  }

  /**
   * Switches to the other of the two slots that alternately record how far the segment is durable.
   * Call it only once the slot just written is durable, because it must survive while the other is
   * overwritten.
   */
  #switchSlot(): void {
    this.#slot = this.#slot === 0 ? 1 : 0;
  }

  /**
   * Marks the current segment as having a successor, so that recovery detects if the successor is
   * missing. Nothing waits for this write.
   */
  #sealSegment(): void {
    const { segment } = this.#end;
    if (segment === 0) return;
    const name = segmentName(segment);
    const nothing = this.#unlessFailed(() => {});
    this.#disk.writeAndSync(name, [this.#nextMarker(this.#end, this.#end, true)], nothing);
  }

  #finish(): void {
    if (this.#failure !== null) return;
    this.#busy = false;
    const done = this.#done;
    done(null);
    // The next flush's marker makes a closing marker redundant, and would have to wait for it.
    if (!this.#busy && !this.#isFollowed) this.#writeClosingMarker();
  }

  #writeClosingMarker(): void {
    if (this.#end.segment === 0) return;
    const { offset, chunks } = this.#nextMarker(this.#end, this.#end, false);
    const nothing = this.#unlessFailed(() => {});
    this.#disk.write(segmentName(this.#end.segment), offset, chunks, nothing);
  }

  /** Returns a disk callback that calls `next` unless this or an earlier operation has failed. */
  #unlessFailed(next: () => void): DiskDone {
    return (error) => {
      if (error !== null) this.fail(error);
      else if (this.#failure === null) next();
    };
  }
}
