import type { LogContents } from './contents.ts';
import type { LogEnd } from './format.ts';
import { type LogRecord, RECORD_HEADER_BYTES, type RecordHeader, RecordType } from './record.ts';
import type { RecordPosition } from './write-buffer.ts';

/**
 * Log records that startup must write again, because they are beyond the last offset known to be
 * durable.
 *
 * After a failed sync such records may exist only in the OS page cache, and no later sync writes
 * them to disk. So they are rewritten before any peer hears of them. They can't be overwritten in
 * place, because they may be durable and acknowledged, and a power cut could tear them. They go
 * into a new segment instead, which counts only once all of it is durable.
 */
export interface TailRewrite {
  /** The last position known to be durable. The new segment continues from it. */
  readonly after: LogEnd;
  /**
   * Checkpoints of all units' Raft log metadata as of `after`, with which the new segment starts.
   */
  readonly unitStates: readonly LogRecord[];
  /** All records beyond `after`, in order. */
  readonly records: readonly FoundRecord[];
}

export interface FoundRecord extends LogRecord {
  /** Where the record was found. */
  readonly position: RecordPosition;
}

/**
 * Collects a segment's records from `offset` on, which may not be durable, while the segment is
 * replayed.
 */
export class UncertainRecords {
  readonly #contents: LogContents;
  readonly #offset: number;
  #unitStates: LogRecord[] | null = null;
  readonly records: FoundRecord[] = [];

  constructor(contents: LogContents, offset: number) {
    this.#contents = contents;
    this.#offset = offset;
  }

  /**
   * Collects a record for rewriting if it is beyond the offset known to be durable. Call it for
   * each record before that is replayed. The metadata checkpoints with which a segment starts are
   * skipped, because the segment that receives the copies gets its own.
   */
  add(
    { type, unit, kind, term, index, payloadBytes }: RecordHeader,
    position: RecordPosition,
    file: Uint8Array,
  ): void {
    if (position.offset < this.#offset || type === RecordType.state) return;
    this.#unitStates ??= this.#contents.unitStates();
    const from = position.offset + RECORD_HEADER_BYTES;
    // `slice` copies, so that the payload doesn't keep the whole file in memory.
    const payload = file.slice(from, from + payloadBytes);
    this.records.push({ fields: { type, unit, kind, term, index }, payload, position });
  }

  toRewrite(after: LogEnd): TailRewrite {
    return {
      after,
      unitStates: this.#unitStates ?? this.#contents.unitStates(),
      records: this.records,
    };
  }
}
