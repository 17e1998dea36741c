/**
 * The log on disk. All numbers are little-endian; u53 is a u64 below 2^53.
 *
 * A segment file has these parts:
 *
 *     0      header block (header.ts)
 *     4096   mark slot 0  (mark.ts)
 *     8192   mark slot 1
 *     12288  records (record.ts), each a multiple of 8 bytes, then zeros
 *
 * Each flush begins at a new block, so that no write ever touches a block that holds durable
 * records: a sector that a power loss tears can spoil nothing but the flush it belongs to.
 *
 * Each record's CRC-32 is seeded with the one before it. The first record of a segment is seeded
 * with the CRC of the segment's header, which holds the end and the last CRC of the segment before.
 * So the log is one chain: a record that was moved, lost or left over from another time does not
 * fit. Segments have no SHA-256 on top of this, because it would hold up the logic thread.
 *
 * A segment begins with the state of every unit (unit-state.ts), so it can be read without the
 * segments before it, which are removed once nobody needs their entries. Terms and votes are in a
 * file of their own too (votes.ts).
 *
 * There is room for more record types from 9 on, record flags (bit 0: payload is lz4), and mark
 * flags from bit 1. Whatever this version does not know, it refuses.
 *
 * Records are written plain. The disk may compress a segment once it is full, and still shows the
 * log these same bytes (server/system/files/compressed-segment.ts).
 */

/** A log carries the identity of its server, so that no other server can take it for its own. */
export interface LogIdentity {
  /** The id has 32 hexadecimal digits. */
  readonly clusterId: string;
  readonly server: number;
  readonly zone: string;
  readonly formatVersion: number;
}

export const LOG_FORMAT_VERSION = 3;
/** Compressed segments bear this number, so no plain format may ever take it. */
export const COMPRESSED_FORMAT_VERSION = 4;

/**
 * Today's disks write a block in one piece, so data that must not be torn together lies in
 * different blocks.
 */
export const BLOCK_BYTES = 4096;
export const MARK_OFFSETS = [BLOCK_BYTES, 2 * BLOCK_BYTES] as const;
export const RECORDS_OFFSET = 3 * BLOCK_BYTES;

/** No entry comes near this size, so a greater length in a record is damage, not data. */
export const PAYLOAD_BYTES_MAX = 16 << 20;

/**
 * A flush of at most SMALL_FLUSH_BYTES that extends the file also writes zeros up to the next
 * multiple of ZERO_FILL_BYTES. The next flushes then change no file size, which makes a sync a
 * third faster. For large flushes the zeros would cost more than they save.
 */
export const SMALL_FLUSH_BYTES = 64 << 10;
export const ZERO_FILL_BYTES = 512 << 10;

/** One read of neighbouring entries fetches at most this much, unless a single record is larger. */
export const READ_SPAN_BYTES = 1 << 20;
/** Entries further apart than this are read one by one. */
export const READ_GAP_BYTES = 16 << 10;

export function segmentName(segment: number): string {
  return `log-${String(segment).padStart(8, '0')}.seg`;
}

/** The result is null if the file is not a segment. */
export function segmentOfName(name: string): number | null {
  const match = /^log-(\d{8,})\.seg$/.exec(name);
  return match ? Number(match[1]) : null;
}

/** This is where a log or a segment ends: the next record goes to `offset`, seeded with `chain`. */
export interface LogEnd {
  /** The number is 0 while there is no segment. */
  readonly segment: number;
  readonly offset: number;
  readonly chain: number;
}

export type LogPlace = Pick<LogEnd, 'segment' | 'offset'>;
export const LOG_START: LogPlace = { segment: 0, offset: 0 };

/** Each flush begins at a new block; `offset` is where the record before it ends. */
export function nextBlock(offset: number): number {
  return Math.ceil(offset / BLOCK_BYTES) * BLOCK_BYTES;
}

export function setU53(view: DataView, at: number, value: number): void {
  view.setUint32(at, value >>> 0, true);
  view.setUint32(at + 4, Math.floor(value / 2 ** 32), true);
}

/** A number above 2^53 comes back inexact, so use the result only if the checksum over it holds. */
export function getU53(view: DataView, at: number): number {
  return view.getUint32(at + 4, true) * 2 ** 32 + view.getUint32(at, true);
}

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
