import { crc32 } from 'node:zlib';
import { getU53, PAYLOAD_BYTES_MAX, setU53 } from './format.ts';

/**
 * Size of a log record's header. A record is: CRC u32, payload bytes u32, unit u32, kind u16, type
 * u8, flags u8, term u53, index u53, payload, and zero padding to a multiple of 8. The CRC covers
 * everything after it, including the padding, and is seeded with the previous record's CRC.
 */
export const RECORD_HEADER_BYTES = 32;

/**
 * The types of log record. The numbers are part of the format, and are never reused. 0 is invalid,
 * so that zeros are never a record.
 */
export const RecordType = {
  entry: 1,
  /**
   * A Raft hard state. `index` is the commit index; the payload is the vote (u32) and a zero u32.
   */
  hardState: 2,
  /**
   * Drops the unit's entries up to `index` (of `term`), which its database now holds. The payload
   * is the Raft membership at that index.
   */
  compacted: 3,
  /**
   * A Raft snapshot has replaced the unit's database, so its log is empty and starts after `index`.
   * The payload is the Raft membership at that index.
   */
  reset: 4,
  /** An existing entry, rewritten so that the segment with its original record can be removed. */
  copied: 5,
  /**
   * A checkpoint of the unit's Raft log metadata, at the start of each segment. `index` and `term`
   * are its last entry's.
   */
  state: 6,
  /**
   * Intent record: a Raft snapshot at `index` and `term` may replace the unit's database from now
   * on. Index 0 withdraws the intent.
   */
  installing: 7,
  /** Empties the unit's log, which restarts at index 1. Its term and vote are kept. */
  emptied: 8,
} as const;

const LAST_TYPE = RecordType.emptied;

export interface RecordFields {
  readonly type: number;
  readonly unit: number;
  readonly kind: number;
  readonly term: number;
  readonly index: number;
}

export interface LogRecord {
  readonly fields: RecordFields;
  readonly payload: Uint8Array;
}

export interface RecordHeader extends RecordFields {
  readonly payloadBytes: number;
  /** The record's CRC, which seeds the next record's. */
  readonly crc: number;
}

export function recordBytes(payloadBytes: number): number {
  return RECORD_HEADER_BYTES + ((payloadBytes + 7) & ~7);
}

/**
 * Writes a record into `bytes` at `at`, and returns its CRC. `seed` is the previous record's CRC.
 */
export function encodeRecord(
  bytes: Uint8Array,
  view: DataView,
  at: number,
  fields: RecordFields,
  payload: Uint8Array,
  seed: number,
): number {
  const end = at + recordBytes(payload.length);
  view.setUint32(at + 4, payload.length, true);
  view.setUint32(at + 8, fields.unit, true);
  view.setUint16(at + 12, fields.kind, true);
  view.setUint16(at + 14, fields.type, true);
  setU53(view, at + 16, fields.term);
  setU53(view, at + 24, fields.index);
  bytes.set(payload, at + RECORD_HEADER_BYTES);
  bytes.fill(0, at + RECORD_HEADER_BYTES + payload.length, end);
  const crc = crc32(bytes.subarray(at + 4, end), seed);
  view.setUint32(at, crc, true);
  return crc;
}

/**
 * Parses the record at `at`. Returns null unless it is complete and its CRC, seeded with `seed`, is
 * valid.
 */
export function decodeRecord(
  bytes: Uint8Array,
  view: DataView,
  at: number,
  seed: number,
): RecordHeader | null {
  if (at + RECORD_HEADER_BYTES > bytes.length) return null;
  // Type and flags are read as one number, because any set flag belongs to a format that this
  // version doesn't know.
  const type = view.getUint16(at + 14, true);
  if (type < RecordType.entry || type > LAST_TYPE) return null;
  const payloadBytes = view.getUint32(at + 4, true);
  if (payloadBytes > PAYLOAD_BYTES_MAX) return null;
  const end = at + recordBytes(payloadBytes);
  if (end > bytes.length) return null;
  const crc = view.getUint32(at, true);
  if (crc32(bytes.subarray(at + 4, end), seed) !== crc) return null;
  return {
    type,
    unit: view.getUint32(at + 8, true),
    kind: view.getUint16(at + 12, true),
    term: getU53(view, at + 16),
    index: getU53(view, at + 24),
    payloadBytes,
    crc,
  };
}
