import { crc32 } from 'node:zlib';
import { getU53, PAYLOAD_BYTES_MAX, setU53 } from './format.ts';

/**
 * A record is crc u32, payload bytes u32, unit u32, kind u16, type u8, flags u8, term u53, index
 * u53, payload, and zeros to a multiple of 8. The CRC covers all after it, the zeros too, and is
 * seeded with that of the record before.
 */
export const RECORD_HEADER_BYTES = 32;

/**
 * These numbers are part of the log format, so one is never used again. 0 is no type, so that zeros
 * are no record.
 */
export const RecordType = {
  entry: 1,
  /** `index` is the commit index; the payload is the vote as u32 and a zero u32. */
  hardState: 2,
  /**
   * The unit's entries up to `index`, of `term`, are in its books; the payload is the membership in
   * force there.
   */
  compacted: 3,
  /**
   * The unit's books were replaced, so its log is empty and starts after `index`; the payload is as
   * for `compacted`.
   */
  reset: 4,
  /** An entry that the unit has is written again, so that the segment of its first place may go. */
  copied: 5,
  /**
   * How the unit stands when a segment begins (unit-state.ts); `index` and `term` are those of its
   * last entry.
   */
  state: 6,
  /**
   * Books at `index` and `term`, copied from another replica, may be in force from now on. Index 0
   * says that none are to come.
   */
  installing: 7,
  /** The unit's log is empty and begins at entry 1 again. Its term and vote stay. */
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

export interface RecordHead extends RecordFields {
  readonly payloadBytes: number;
  /** The next record is seeded with this CRC. */
  readonly crc: number;
}

export function recordBytes(payloadBytes: number): number {
  return RECORD_HEADER_BYTES + ((payloadBytes + 7) & ~7);
}

/** The result is the record's CRC. */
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

/** The result is null unless a whole record that follows `seed` stands at `at`. */
export function decodeRecord(
  bytes: Uint8Array,
  view: DataView,
  at: number,
  seed: number,
): RecordHead | null {
  if (at + RECORD_HEADER_BYTES > bytes.length) return null;
  // Type and flags are read as one number: a flag that is set belongs to a format that this version
  // does not know.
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
