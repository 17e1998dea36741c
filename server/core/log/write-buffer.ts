import { check } from './error.ts';
import {
  type LogEnd,
  type LogIdentity,
  nextBlock,
  PAYLOAD_BYTES_MAX,
  RECORDS_OFFSET,
  viewOf,
} from './format.ts';
import { encodeHeader, headerChain } from './header.ts';
import { encodeRecord, type LogRecord, type RecordFields, recordBytes } from './record.ts';

/** A batch holds records that go to one segment in one write. */
export interface Batch {
  /** The header is null unless the batch begins its segment. */
  readonly header: Uint8Array | null;
  readonly segment: number;
  readonly offset: number;
  readonly records: Uint8Array;
  /** The log ends here once the batch is written. */
  readonly end: LogEnd;
}

/** A record's place in the log, with all that is needed to check it. */
export interface RecordPosition {
  readonly segment: number;
  readonly offset: number;
  /** The record's own CRC is seeded with this one. */
  readonly seed: number;
}

interface OpenBatch {
  readonly header: Uint8Array | null;
  readonly offset: number;
  bytes: Uint8Array;
  view: DataView;
  used: number;
}

/** A buffer starts with BUFFER_BYTES; one of up to BUFFER_BYTES_KEPT is kept for the next flush. */
const BUFFER_BYTES = 64 << 10;
const BUFFER_BYTES_KEPT = 16 << 20;

/**
 * The write buffer holds records until the next flush. A record's place in the log is settled when
 * it is added.
 */
export class WriteBuffer {
  readonly #identity: LogIdentity;
  readonly #segmentBytes: number;
  #end: LogEnd;
  #open: OpenBatch | null = null;
  #full: Batch[] = [];
  #spare: Uint8Array | null = null;
  /** While this is true, the newest segment holds nothing but what `addAtStart` wrote. */
  #isAtStart = false;
  /** No segment, removed ones included, has had a higher number. */
  #highestNumber: number;

  constructor(identity: LogIdentity, segmentBytes: number, end: LogEnd, taken: number) {
    this.#identity = identity;
    this.#segmentBytes = segmentBytes;
    this.#end = end;
    this.#highestNumber = taken;
  }

  get empty(): boolean {
    return this.#open === null && this.#full.length === 0;
  }

  /** The log ends here with everything that was added, flushed or not. */
  get end(): LogEnd {
    return this.#end;
  }

  /**
   * True if the record fits into the newest segment. A record that is larger than a segment gets
   * one of its own.
   */
  fits(payloadBytes: number): boolean {
    const { segment, offset } = this.#end;
    if (segment === 0) return false;
    const start = this.#open === null ? nextBlock(offset) : offset;
    return this.#isAtStart || start + recordBytes(payloadBytes) <= this.#segmentBytes;
  }

  /** `afterCorruption` says that records on disk behind the current end are damaged. */
  beginSegment(afterCorruption: boolean): void {
    this.#close();
    this.#highestNumber += 1;
    const segment = this.#highestNumber;
    const header = encodeHeader(this.#identity, segment, this.#end, afterCorruption);
    this.#end = { segment, offset: RECORDS_OFFSET, chain: headerChain(header) };
    this.#open = this.#begin(header);
    this.#isAtStart = true;
  }

  /**
   * Records that must stand at the start of a segment go in whatever their size: the states of the
   * units, and a rewritten tail.
   */
  addAtStart({ fields, payload }: LogRecord): RecordPosition {
    check(this.#isAtStart, 'a segment has begun');
    return this.#write(fields, payload);
  }

  /** The caller must have checked `fits`. */
  add(fields: RecordFields, payload: Uint8Array): RecordPosition {
    check(payload.length <= PAYLOAD_BYTES_MAX, `a payload has at most ${PAYLOAD_BYTES_MAX} bytes`);
    check(this.fits(payload.length), 'a segment is full');
    this.#isAtStart = false;
    return this.#write(fields, payload);
  }

  /** Takes all batches out in order. Their bytes stay unchanged until `recycle`. */
  take(): Batch[] {
    this.#close();
    const batches = this.#full;
    this.#full = [];
    return batches;
  }

  /** The memory of a written batch is used again. */
  recycle(batch: Batch): void {
    const bytes = new Uint8Array(batch.records.buffer);
    if (bytes.length <= BUFFER_BYTES_KEPT && bytes.length > (this.#spare?.length ?? 0))
      this.#spare = bytes;
  }

  #write(fields: RecordFields, payload: Uint8Array): RecordPosition {
    const length = recordBytes(payload.length);
    const batch = this.#room(length);
    const { segment, offset, chain } = this.#end;
    const crc = encodeRecord(batch.bytes, batch.view, batch.used, fields, payload, chain);
    batch.used += length;
    this.#end = { segment, offset: offset + length, chain: crc };
    return { segment, offset, seed: chain };
  }

  #room(length: number): OpenBatch {
    if (this.#open === null) {
      const { segment, offset, chain } = this.#end;
      this.#end = { segment, offset: nextBlock(offset), chain };
      this.#open = this.#begin(null);
    }
    const batch = this.#open;
    if (batch.used + length > batch.bytes.length) {
      const grown = new Uint8Array(Math.max(2 * batch.bytes.length, batch.used + length));
      grown.set(batch.bytes.subarray(0, batch.used));
      batch.bytes = grown;
      batch.view = viewOf(grown);
    }
    return batch;
  }

  #begin(header: Uint8Array | null): OpenBatch {
    const bytes = this.#spare ?? new Uint8Array(BUFFER_BYTES);
    this.#spare = null;
    return { header, offset: this.#end.offset, bytes, view: viewOf(bytes), used: 0 };
  }

  #close(): void {
    const open = this.#open;
    if (open === null) return;
    this.#open = null;
    const { header, offset, bytes, used } = open;
    const { segment } = this.#end;
    this.#full.push({ header, segment, offset, records: bytes.subarray(0, used), end: this.#end });
  }
}
