/**
 * The on-disk format of the write-ahead log. All numbers are little-endian; u53 is a u64 below
 * 2^53.
 *
 * A segment file contains, by byte offset:
 * - 0: the header block (header.ts)
 * - 4096 and 8192: slots 0 and 1 for durability markers (mark.ts)
 * - 12288: records (record.ts), each a multiple of 8 bytes, then zeros
 *
 * Each flush starts at a new block, so no write touches a block with durable records, and a torn
 * sector can spoil only its own flush.
 *
 * Each record's CRC-32 is seeded with the previous record's. A segment's first record is seeded
 * with the CRC of its header, which holds the end and last CRC of the previous segment. The whole
 * log is thus one checksum chain, in which a moved, lost or stale record is detected. There is no
 * SHA-256 on top, because it would slow the logic thread.
 *
 * A segment starts with the state of every unit (unit-state.ts), so it can be read without earlier
 * segments, which are removed once no unit needs their entries. Terms and votes are also stored in
 * a separate file (votes.ts).
 *
 * Reserved for later versions: record types from 9 on, record flags (bit 0: the payload is lz4),
 * and marker flags from bit 1. This version refuses whatever it doesn't know.
 *
 * Records are written uncompressed. The disk may compress a full segment transparently
 * (server/system/files/compressed-segment.ts).
 */

/**
 * The owner of a log, stored in each segment header so that no other server can use the log by
 * mistake.
 */
export interface LogIdentity {
  /** 32 hexadecimal digits. */
  readonly clusterId: string;
  readonly server: number;
  readonly zone: string;
  readonly formatVersion: number;
}

export const LOG_FORMAT_VERSION = 3;
/**
 * The format version in the header of a compressed segment. No uncompressed format may ever use
 * this number.
 */
export const COMPRESSED_FORMAT_VERSION = 4;

/**
 * Size of a disk block, the unit of atomic writes. Data that must not be torn together is stored in
 * different blocks.
 */
export const BLOCK_BYTES = 4096;
export const MARKER_OFFSETS = [BLOCK_BYTES, 2 * BLOCK_BYTES] as const;
export const RECORDS_OFFSET = 3 * BLOCK_BYTES;

/**
 * Maximum payload of a log record. No entry comes near it, so a larger length is treated as
 * corruption.
 */
export const PAYLOAD_BYTES_MAX = 16 << 20;

/**
 * Largest flush that preallocates: if it extends the file, it also writes zeros up to the next
 * multiple of ZERO_FILL_BYTES. The next flushes then don't change the file size, which makes a sync
 * a third faster. For larger flushes the zeros would cost more than they save.
 */
export const SMALL_FLUSH_BYTES = 64 << 10;
export const ZERO_FILL_BYTES = 512 << 10;

/**
 * Maximum size of one disk read that fetches neighbouring entries, unless a single record is
 * larger.
 */
export const READ_SPAN_BYTES = 1 << 20;
/** Largest gap between two entries on disk that are still fetched in one read. */
export const READ_GAP_BYTES = 16 << 10;

export function segmentName(segment: number): string {
  return `log-${String(segment).padStart(8, '0')}.seg`;
}

/** Returns the segment number in a file name, or null if the file is not a segment. */
export function segmentOfName(name: string): number | null {
  const match = /^log-(\d{8,})\.seg$/.exec(name);
  return match ? Number(match[1]) : null;
}

/**
 * The end of a log or segment: the offset after its last record, and the CRC (`chain`) that seeds
 * the next record.
 */
export interface LogEnd {
  /** The segment's number, or 0 while the log has no segment. */
  readonly segment: number;
  readonly offset: number;
  readonly chain: number;
}

export type LogOffset = Pick<LogEnd, 'segment' | 'offset'>;
export const LOG_START: LogOffset = { segment: 0, offset: 0 };

/** Rounds `offset` up to a block boundary, where the next flush starts. */
export function nextBlock(offset: number): number {
  return Math.ceil(offset / BLOCK_BYTES) * BLOCK_BYTES;
}

export function setU53(view: DataView, at: number, value: number): void {
  view.setUint32(at, value >>> 0, true);
  view.setUint32(at + 4, Math.floor(value / 2 ** 32), true);
}

/**
 * Reads a little-endian u64 as a number. Values above 2^53 are inexact, so use the result only if
 * its checksum is valid.
 */
export function getU53(view: DataView, at: number): number {
  return view.getUint32(at + 4, true) * 2 ** 32 + view.getUint32(at, true);
}

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
