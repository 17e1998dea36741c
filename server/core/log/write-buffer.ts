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

/** Records that go to one log segment in one write. */
export interface RecordBatch {
  /** The segment's header if this batch starts the segment, and null otherwise. */
  readonly header: Uint8Array | null;
  readonly segment: number;
  readonly offset: number;
  readonly records: Uint8Array;
  /** The end of the log once this batch is written. */
  readonly end: LogEnd;
}

/** A record's location in the log, with the seed needed to verify its checksum. */
export interface RecordPosition {
  readonly segment: number;
  readonly offset: number;
  /** The seed of the record's CRC: the previous record's CRC. */
  readonly seed: number;
}

interface OpenBatch {
  readonly header: Uint8Array | null;
  readonly offset: number;
  bytes: Uint8Array;
  view: DataView;
  used: number;
}

/** Initial size of a write buffer. */
const BUFFER_BYTES = 64 << 10;
/** Largest write buffer that is reused for the next flush. */
const BUFFER_BYTES_KEPT = 16 << 20;

/**
 * Buffers log records until the next flush. A record's position in the log is fixed when it is
 * added.
 */
export class WriteBuffer {
  readonly #identity: LogIdentity;
  readonly #segmentBytes: number;
  #end: LogEnd;
  #open: OpenBatch | null = null;
  #full: RecordBatch[] = [];
  #spare: Uint8Array | null = null;
  /**
   * Whether no ordinary record has been added to the newest segment yet. It then contains only the
   * metadata checkpoints with which each segment starts, and any records that startup has
   * rewritten.
   */
  #isAtStart = false;
  /** The highest segment number ever used, including removed segments. */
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

  /** The end of the log, including buffered records. */
  get end(): LogEnd {
    return this.#end;
  }

  /**
   * Whether a record fits in the newest segment. A record that is larger than a segment gets one to
   * itself.
   */
  fits(payloadBytes: number): boolean {
    const { segment, offset } = this.#end;
    if (segment === 0) return false;
    const start = this.#open === null ? nextBlock(offset) : offset;
    return this.#isAtStart || start + recordBytes(payloadBytes) <= this.#segmentBytes;
  }

  /**
   * Starts a new segment. `afterCorruption` means that records on disk beyond the current end are
   * corrupt.
   */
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
   * Adds a record that must be at the start of a new segment, ignoring the size limit: a checkpoint
   * of a unit's log metadata, or a possibly unsynced record that startup rewrites.
   */
  addAtStart({ fields, payload }: LogRecord): RecordPosition {
    check(this.#isAtStart, 'a segment has begun');
    return this.#write(fields, payload);
  }

  /** Adds a record and returns its position. The caller must have checked `fits`. */
  add(fields: RecordFields, payload: Uint8Array): RecordPosition {
    check(payload.length <= PAYLOAD_BYTES_MAX, `a payload has at most ${PAYLOAD_BYTES_MAX} bytes`);
    check(this.fits(payload.length), 'a segment is full');
    this.#isAtStart = false;
    return this.#write(fields, payload);
  }

  /** Removes and returns all batches, in order. Their bytes stay valid until `recycle`. */
  take(): RecordBatch[] {
    this.#close();
    const batches = this.#full;
    this.#full = [];
    return batches;
  }

  /** Takes back the memory of a written batch for reuse. */
  recycle(batch: RecordBatch): void {
    const bytes = new Uint8Array(batch.records.buffer);
    if (bytes.length <= BUFFER_BYTES_KEPT && bytes.length > (this.#spare?.length ?? 0))
      this.#spare = bytes;
  }

  #write(fields: RecordFields, payload: Uint8Array): RecordPosition {
    const length = recordBytes(payload.length);
    const batch = this.#reserve(length);
    const { segment, offset, chain } = this.#end;
    const crc = encodeRecord(batch.bytes, batch.view, batch.used, fields, payload, chain);
    batch.used += length;
    this.#end = { segment, offset: offset + length, chain: crc };
    return { segment, offset, seed: chain };
  }

  #reserve(length: number): OpenBatch {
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
