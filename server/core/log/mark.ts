import { crc32 } from 'node:zlib';
import type { LogPosition } from '../../../consensus/types.ts';
import { BLOCK_BYTES, getU53, MARKER_OFFSETS, setU53, viewOf } from './format.ts';

/**
 * Records how far a log segment is durable, so that recovery can tell corruption (before that
 * offset) from a torn tail (after it). A segment has two slots for markers, which are written
 * alternately.
 * A flush writes its marker in the same sync as its records, so either may reach the disk without
 * the other. A marker therefore has two offsets: `synced` was durable before the flush began, and
 * `end` is durable if the flush completed. The next marker proves that it did, even if it is torn,
 * because one slot is overwritten only after the other slot's flush has completed.
 * If no flush follows, a closing marker with synced = end is written, without a sync. After a crash
 * before that reaches the disk, corruption in the last flush looks like a torn tail.
 */
export interface DurabilityMarker {
  /** Increases with each marker of a segment. */
  readonly sequence: number;
  readonly synced: ChainedOffset;
  readonly end: ChainedOffset;
  /** Whether the segment has a successor. If that file is missing, the log has lost its tail. */
  readonly sealed: boolean;
  /**
   * Each unit's last log position as of this flush, sorted by unit, or null if not recorded. If
   * records become corrupt, it bounds the entries that may have been acknowledged
   * (consensus/recover.ts).
   */
  readonly ends: readonly UnitEnd[] | null;
}

export interface UnitEnd extends LogPosition {
  readonly unit: number;
}

/** An offset in a log segment, and the CRC (`chain`) of the record that ends there. */
export interface ChainedOffset {
  readonly offset: number;
  readonly chain: number;
}

export type MarkerSlot = DurabilityMarker | 'blank' | 'bad';
export type MarkerSlots = readonly [MarkerSlot, MarkerSlot];

/**
 * Size of the fixed part of a marker, which records how far a log segment is durable. The units'
 * last log positions follow in the same block, with their own checksum.
 */
const MARKER_BYTES = 64;
const ENDS_AT = MARKER_BYTES + 8;
/**
 * Size of one unit's last log position, as stored with each flush: unit u16, term u48, index u48.
 */
const END_BYTES = 14;
/**
 * Each flush writes one disk block with the last log position of every Raft group (unit). This is
 * the number of groups that fit. With more, no positions are recorded, and after corruption every
 * group needs a leader to recover.
 */
const ENDS_MAX = Math.floor((BLOCK_BYTES - ENDS_AT) / END_BYTES);
const U16_MAX = 0xffff;
const U48_MAX = 2 ** 48 - 1;
const CRC_AT = MARKER_BYTES - 4;
const MAGIC = 0x6b72616d;
const SEALED = 1;

/** Encodes a marker, which records how far a log segment is durable, as a whole disk block. */
export function encodeMarker(segment: number, marker: DurabilityMarker): Uint8Array {
  const bytes = new Uint8Array(BLOCK_BYTES);
  const view = viewOf(bytes);
  view.setUint32(0, MAGIC, true);
  view.setUint32(4, segment, true);
  setU53(view, 8, marker.sequence);
  setU53(view, 16, marker.synced.offset);
  setU53(view, 24, marker.end.offset);
  view.setUint32(32, marker.synced.chain, true);
  view.setUint32(36, marker.end.chain, true);
  view.setUint32(40, marker.sealed ? SEALED : 0, true);
  view.setUint32(CRC_AT, crc32(bytes.subarray(0, CRC_AT)), true);
  if (marker.ends !== null) putEnds(bytes, view, marker.ends);
  return bytes;
}

function putEnds(bytes: Uint8Array, view: DataView, ends: readonly UnitEnd[]): void {
  if (ends.length > ENDS_MAX) return;
  let at = ENDS_AT;
  for (const { unit, term, index } of ends) {
    if (unit > U16_MAX || term > U48_MAX || index > U48_MAX) return;
    view.setUint16(at, unit, true);
    setU48(view, at + 2, term);
    setU48(view, at + 8, index);
    at += END_BYTES;
  }
  view.setUint32(MARKER_BYTES + 4, ends.length, true);
  view.setUint32(MARKER_BYTES, endsCrc(bytes, at), true);
}

/**
 * Each flush writes a marker of how far the log is durable, followed by every Raft group's last log
 * position. Returns the checksum of those positions. It is seeded with the marker's own CRC, so
 * that positions left over from another marker don't pass.
 */
function endsCrc(bytes: Uint8Array, end: number): number {
  return crc32(bytes.subarray(MARKER_BYTES + 4, end), viewOf(bytes).getUint32(CRC_AT, true));
}

function readEnds(block: Uint8Array): readonly UnitEnd[] | null {
  if (block.length < ENDS_AT) return null;
  const view = viewOf(block);
  const count = view.getUint32(MARKER_BYTES + 4, true);
  const end = ENDS_AT + END_BYTES * count;
  if (count > ENDS_MAX || end > block.length) return null;
  if (view.getUint32(MARKER_BYTES, true) !== endsCrc(block, end)) return null;
  return Array.from({ length: count }, (_, i) => {
    const at = ENDS_AT + END_BYTES * i;
    return {
      unit: view.getUint16(at, true),
      term: getU48(view, at + 2),
      index: getU48(view, at + 8),
    };
  });
}

function setU48(view: DataView, at: number, value: number): void {
  view.setUint32(at, value >>> 0, true);
  view.setUint16(at + 4, Math.floor(value / 2 ** 32), true);
}

function getU48(view: DataView, at: number): number {
  return view.getUint16(at + 4, true) * 2 ** 32 + view.getUint32(at, true);
}

/**
 * Parses the two alternately written markers that record how far a segment is durable. `file` holds
 * the segment from its start.
 */
export function decodeSlots(file: Uint8Array, segment: number): MarkerSlots {
  return [
    decodeMarker(file, MARKER_OFFSETS[0], segment),
    decodeMarker(file, MARKER_OFFSETS[1], segment),
  ];
}

function decodeMarker(file: Uint8Array, at: number, segment: number): MarkerSlot {
  const bytes = file.subarray(at, at + MARKER_BYTES);
  if (bytes.every((byte) => byte === 0)) return 'blank';
  if (bytes.length < MARKER_BYTES) return 'bad';
  const view = viewOf(bytes);
  if (view.getUint32(CRC_AT, true) !== crc32(bytes.subarray(0, CRC_AT))) return 'bad';
  const flags = view.getUint32(40, true);
  if (view.getUint32(0, true) !== MAGIC || view.getUint32(4, true) !== segment || flags > SEALED)
    return 'bad';
  return {
    sequence: getU53(view, 8),
    synced: { offset: getU53(view, 16), chain: view.getUint32(32, true) },
    end: { offset: getU53(view, 24), chain: view.getUint32(36, true) },
    sealed: flags === SEALED,
    ends: readEnds(file.subarray(at, at + BLOCK_BYTES)),
  };
}
